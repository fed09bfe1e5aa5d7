import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs clients that have Kafka's defaults, apart from their timeouts and the given settings.
 *
 * <p>Each line of the input has commands that run at once, separated by semicolons. A command is {@code SERVERS SECONDS
 * ACTION ARGUMENT... SETTING=VALUE...}. Its answer is {@code ok} with its results, or the name of Kafka's exception.
 */
public class KafkaClients {
    private static final Duration POLL = Duration.ofMillis(500);

    private final String servers;
    private final int milliseconds;
    private final Instant deadline;
    private final List<String> arguments = new ArrayList<>();
    private final Map<String, String> settings = new HashMap<>();

    public static void main(String[] unused) throws Exception {
        ExecutorService threads = Executors.newCachedThreadPool();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            List<Callable<String>> commands = new ArrayList<>();
            for (String command : line.split(";")) {
                commands.add(new KafkaClients(command.split(" "))::answer);
            }
            List<String> answers = new ArrayList<>();
            for (Future<String> answer : threads.invokeAll(commands)) {
                answers.add(answer.get());
            }
            System.out.println("progress: " + String.join(";", answers));
        }
    }

    private KafkaClients(String[] words) {
        servers = words[0];
        milliseconds = 1000 * Integer.parseInt(words[1]);
        deadline = Instant.now().plusMillis(milliseconds);
        for (String word : Arrays.copyOfRange(words, 2, words.length)) {
            String[] parts = word.split("=");
            if (parts.length == 2) {
                settings.put(parts[0], parts[1]);
            } else {
                arguments.add(word);
            }
        }
    }

    private String answer() throws Exception {
        try {
            return "ok " + run(arguments.remove(0));
        } catch (ExecutionException | KafkaException error) {
            return (error instanceof ExecutionException ? error.getCause() : error).getClass().getSimpleName();
        }
    }

    private String run(String action) throws Exception {
        return switch (action) {
            case "write" -> write(arguments.get(0), arguments.get(1));
            case "repeat" -> repeat(arguments.get(0), arguments.get(1));
            case "read" -> read(arguments.get(0));
            case "share" -> share(arguments.get(0), arguments.subList(1, arguments.size()));
            default -> administer(action);
        };
    }

    private String administer(String action) throws Exception {
        Admin admin = Admin.create(connection());
        try {
            return switch (action) {
                case "brokers" -> String.valueOf(admin.describeCluster().nodes().get().size());
                case "topics" -> String.join(" ", admin.listTopics().names().get());
                case "create" -> create(admin, arguments.get(0));
                case "configure" -> configure(admin, resource());
                case "setting" -> admin.describeConfigs(List.of(resource())).all().get()
                    .get(resource()).get(arguments.get(2)).value();
                case "in-sync" -> inSync(admin, arguments.get(0));
                default -> throw new IllegalArgumentException(action);
            };
        } finally {
            admin.close(Duration.ZERO);
        }
    }

    private ConfigResource resource() {
        return new ConfigResource(ConfigResource.Type.valueOf(arguments.get(0)), arguments.get(1));
    }

    private String create(Admin admin, String name) throws Exception {
        var replicas = Optional.ofNullable(settings.remove("replication.factor")).map(Short::valueOf);
        try {
            admin.createTopics(List.of(new NewTopic(name, Optional.empty(), replicas).configs(settings))).all().get();
        } catch (ExecutionException error) {
            // An attempt that timed out may have succeeded.
            if (!(error.getCause() instanceof TopicExistsException)) {
                throw error;
            }
        }
        return "";
    }

    private String configure(Admin admin, ConfigResource resource) throws Exception {
        List<AlterConfigOp> changes = new ArrayList<>();
        settings.forEach((name, value) -> changes.add(
            new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET)));
        admin.incrementalAlterConfigs(Map.of(resource, changes)).all().get();
        return "";
    }

    /** Returns the ids of the replicas of a topic, once they are all in sync. */
    private String inSync(Admin admin, String topic) throws Exception {
        var partition = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().get(0);
        if (partition.isr().size() < partition.replicas().size()) {
            throw new TimeoutException();
        }
        return String.join(" ", partition.replicas().stream().map(Node::idString).toList());
    }

    /** Writes a record, in a transaction if the settings have a {@code transactional.id}. They may backdate it. */
    private String write(String topic, String value) throws Exception {
        Map<String, Object> own = connection();
        own.putAll(Map.of("max.block.ms", milliseconds, "delivery.timeout.ms", milliseconds + 100));
        Long timestamp = Optional.ofNullable(settings.remove("timestamp")).map(Long::valueOf).orElse(null);
        own.putAll(settings);
        var producer = new KafkaProducer<>(own, new StringSerializer(), new StringSerializer());
        try {
            boolean isTransaction = settings.containsKey("transactional.id");
            if (isTransaction) {
                producer.initTransactions();
                producer.beginTransaction();
            }
            producer.send(new ProducerRecord<String, String>(topic, null, timestamp, null, value)).get();
            if (isTransaction) {
                producer.commitTransaction();
            }
        } finally {
            producer.close(Duration.ZERO);
        }
        return "";
    }

    /** Writes a record again and again, until the time is up. */
    private String repeat(String topic, String value) throws Exception {
        while (Instant.now().isBefore(deadline)) {
            write(topic, value);
            Thread.sleep(2000);
        }
        return "";
    }

    /**
     * Reads the topics of a comma-separated list to their ends, and returns the records.
     *
     * <p>With a {@code group.id}, it joins that group, and finally commits the positions at which it started. A
     * repeated attempt therefore gets the same records.
     */
    private String read(String topics) {
        Map<String, Object> own = connection();
        own.putAll(Map.of("enable.auto.commit", "false", "session.timeout.ms", 15_000));
        own.putAll(settings);
        var reader = new GroupReader(own, List.of(topics.split(",")));
        try {
            return String.join(" ", reader.records(settings.containsKey("group.id")));
        } finally {
            reader.consumer.close(Duration.ofSeconds(5));
        }
    }

    private class GroupReader {
        final KafkaConsumer<String, String> consumer;
        private final List<String> topics;
        private final Set<String> values = new TreeSet<>();
        private final Map<TopicPartition, Long> firstOffsets = new HashMap<>();

        GroupReader(Map<String, Object> own, List<String> topics) {
            this.consumer = new KafkaConsumer<>(own, new StringDeserializer(), new StringDeserializer());
            this.topics = topics;
        }

        Set<String> records(boolean isGroup) {
            if (isGroup) {
                consumer.subscribe(topics);
            } else {
                consumer.assign(topics.stream().map(name -> new TopicPartition(name, 0)).toList());
                consumer.seekToBeginning(consumer.assignment());
            }
            while (consumer.assignment().size() < topics.size()) {
                poll();
            }
            for (var end : consumer.endOffsets(consumer.assignment()).entrySet()) {
                while (consumer.position(end.getKey()) < end.getValue()) {
                    poll();
                }
            }
            if (isGroup) {
                firstOffsets.forEach(consumer::seek);
                consumer.commitSync();
            }
            return values;
        }

        private void poll() {
            if (Instant.now().isAfter(deadline)) {
                throw new TimeoutException();
            }
            for (var record : consumer.poll(POLL)) {
                values.add(record.value());
                firstOffsets.putIfAbsent(new TopicPartition(record.topic(), record.partition()), record.offset());
            }
        }
    }

    /** Reads in a share group until it has the expected records. Returns those whose acknowledgement is saved. */
    private String share(String topics, List<String> expected) {
        Map<String, Object> own = connection();
        own.putAll(settings);
        Set<String> values = new TreeSet<>();
        var consumer = new KafkaShareConsumer<>(own, new StringDeserializer(), new StringDeserializer());
        try {
            consumer.subscribe(List.of(topics.split(",")));
            while (!values.containsAll(expected) && Instant.now().isBefore(deadline)) {
                var records = consumer.poll(POLL);
                var errors = consumer.commitSync(Duration.ofMinutes(2)).values();
                if (errors.stream().allMatch(Optional::isEmpty)) {
                    records.forEach(record -> values.add(record.value()));
                }
            }
        } finally {
            consumer.close(Duration.ofSeconds(5));
        }
        return String.join(" ", values);
    }

    private Map<String, Object> connection() {
        return new HashMap<>(Map.of(
            "bootstrap.servers", servers,
            "metric.reporters", "",
            "enable.metrics.push", "false",
            "retry.backoff.ms", 500,
            "request.timeout.ms", milliseconds,
            "default.api.timeout.ms", milliseconds));
    }
}
