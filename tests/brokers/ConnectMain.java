import org.apache.kafka.connect.cli.ConnectStandalone;

/** Runs a Kafka Connect worker, as {@code connect-standalone.sh} does. */
public class ConnectMain {
    public static void main(String[] arguments) {
        ConnectStandalone.main(arguments);
    }
}
