import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs the Kafka tools of one job in one JVM, because starting a JVM costs far more than a tool's work.
 *
 * <p>The argument is a folder with two named pipes. The pipe {@code request} gets a main class and its arguments, one on
 * each line. The tool's output then goes to the file {@code output}, and its exit code to the pipe {@code status}.
 */
public class KafkaTools {
    private static final BlockingQueue<Integer> statuses = new LinkedBlockingQueue<>();

    public static void main(String[] arguments) throws Exception {
        var folder = Path.of(arguments[0]);
        var output = new ByteArrayOutputStream();
        System.setOut(new PrintStream(output, true));
        Exit.setExitProcedure((status, message) -> {
            statuses.add(status);
            // A tool would catch an exception, and go on.
            while (true) {
                LockSupport.park();
            }
        });
        while (true) {
            List<String> words = Files.readAllLines(folder.resolve("request"));
            new Thread(() -> run(words.get(0), words.subList(1, words.size())), "main").start();
            int status = statuses.take();
            Files.write(folder.resolve("output"), output.toByteArray());
            output.reset();
            Files.writeString(folder.resolve("status"), status + "\n");
        }
    }

    private static void run(String tool, List<String> arguments) {
        try {
            Class.forName(tool).getMethod("main", String[].class).invoke(null, (Object) arguments.toArray(String[]::new));
            statuses.add(0);
        } catch (Throwable error) {
            error.printStackTrace();
            statuses.add(1);
        }
    }
}
