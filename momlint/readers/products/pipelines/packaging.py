"""Lets the packaging formats recognise a pipeline that is embedded in another file."""

from momlint.readers.formats.packaging import EXCLUDE, LinkSignature, Packaging, Unread
from momlint.readers.products.pipelines import BROKER_END

_PIPELINE = LinkSignature(
    what="the Redpanda Connect or Benthos pipeline",
    help="make sure that its output cannot return to its input or arrive twice" + EXCLUDE,
    kinds=("yaml", "template"),
    keywords=(b"input:&output:",),
    pattern=f"^( *+)input{BROKER_END}",
    context=f"^( *+)output{BROKER_END}",
)
PACKAGING = Packaging(unread=Unread(signatures=(_PIPELINE,)))
