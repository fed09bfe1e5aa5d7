import kafka.server.KafkaConfig;
import org.apache.kafka.common.metrics.Sensor;
import org.apache.kafka.common.utils.Utils;

/** Prints a line for each properties file: empty if Kafka accepts it, and otherwise the reason. Starts no server. */
public class KafkaParser {
    public static void main(String[] files) {
        for (String file : files) {
            try {
                KafkaConfig config = KafkaConfig.fromProps(Utils.loadProps(file), false);
                // The server reads this setting next, when it creates its metrics.
                Sensor.RecordingLevel.forName(config.metricRecordingLevel());
                System.out.println();
            } catch (Exception refusal) {
                System.out.println(refusal.toString().replaceAll("\\s+", " "));
            }
        }
    }
}
