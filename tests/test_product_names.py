"""Product code stays in the product's folder. Import contracts cannot see the modules that strings name."""

from __future__ import annotations

from pathlib import Path

SOURCE = Path(__file__).parents[1] / "momlint"


def files_with(word: str, folder: Path) -> list[str]:
    files = (file for file in folder.rglob("*.py") if word in file.read_text(encoding="utf-8").lower())
    return sorted(file.relative_to(SOURCE).as_posix() for file in files)


def test_formats_name_no_module_of_a_product() -> None:
    assert files_with("momlint.products", SOURCE / "formats") == []


def test_few_files_outside_its_folder_name_rabbitmq() -> None:
    files = files_with("rabbit", SOURCE)
    outside = [file for file in files if not file.startswith("products/rabbitmq/")]
    assert len(outside) < len(files)
    assert len(outside) <= 15, outside
    assert [file for file in outside if file.startswith(("formats/", "inputs/"))] == []
