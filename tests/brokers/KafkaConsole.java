import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.errors.NotEnoughReplicasException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs one command for each line of its input, {@code [USER@]SERVER COMMAND ARGUMENT...}, and prints its answer or the
 * name of Kafka's exception. A user's password is the user's name. A topic of {@code create} has one partition.
 */
public class KafkaConsole {
    private static final Map<String, Admin> ADMINS = new HashMap<>();

    public static void main(String[] arguments) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            System.out.println("progress: " + answer(line.split(" ")));
        }
    }

    /** Repeats a command while it fails for a passing reason, such as a new leader. */
    private static String answer(String[] words) throws Exception {
        while (true) {
            try {
                return run(words[0], words[1], Arrays.copyOfRange(words, 2, words.length));
            } catch (ExecutionException | KafkaException error) {
                Throwable cause = error instanceof ExecutionException ? error.getCause() : error;
                if (!(cause instanceof RetriableException) || cause instanceof NotEnoughReplicasException) {
                    return cause.getClass().getSimpleName();
                }
                Thread.sleep(200);
            }
        }
    }

    private static String run(String address, String command, String[] arguments) throws Exception {
        return switch (command) {
            case "create" -> create(admin(address), arguments[0], ids(arguments[1]), arguments[2]);
            case "place" -> place(admin(address), arguments);
            case "replicas" -> replicas(admin(address), arguments[0]);
            case "grant" -> grant(admin(address), arguments);
            case "topics" -> String.join(" ", admin(address).listTopics().names().get());
            case "sizes" -> sizes(admin(address));
            case "settle" -> settle(admin(address), arguments[0], ids(arguments[1]));
            case "write" -> write(address, arguments[0], arguments[1]);
            case "read" -> read(address, arguments[0]);
            case "records" -> records(address, arguments[0]);
            case "commit" -> commit(address, arguments[0], arguments[1]);
            case "positions" -> positions(admin(address), arguments[0]);
            default -> throw new IllegalArgumentException(command);
        };
    }

    private static String create(Admin admin, String name, List<Integer> replicas, String minimum) throws Exception {
        NewTopic topic = new NewTopic(name, Map.of(0, replicas)).configs(Map.of("min.insync.replicas", minimum));
        admin.createTopics(List.of(topic)).all().get();
        return "ok";
    }

    /** Takes {@code TOPIC COPIES BROKERS}. Creates the topic once all brokers run, and lets Kafka place it. */
    private static String place(Admin admin, String[] fields) throws Exception {
        String name = fields[0];
        while (admin.describeCluster().nodes().get().size() < Integer.parseInt(fields[2])) {
            Thread.sleep(200);
        }
        admin.createTopics(List.of(new NewTopic(name, 15, Short.parseShort(fields[1])))).all().get();
        return "ok";
    }

    private static String replicas(Admin admin, String topic) throws Exception {
        var partitions = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
        return partitions.stream().map(part -> part.replicas().stream().map(Node::id).toList()).toList().toString();
    }

    /** Returns {@code TOPIC=MESSAGES} for the first partition of each topic. */
    private static String sizes(Admin admin) throws Exception {
        Map<TopicPartition, OffsetSpec> wanted = new HashMap<>();
        admin.listTopics().names().get().forEach(name -> wanted.put(new TopicPartition(name, 0), OffsetSpec.latest()));
        var ends = admin.listOffsets(wanted).all().get().entrySet().stream();
        return String.join(" ", ends.map(end -> end.getKey().topic() + "=" + end.getValue().offset()).toList());
    }

    /** Adds the ACL {@code RESOURCE-TYPE NAME PATTERN-TYPE USER HOST OPERATION EFFECT}, and waits until it applies. */
    private static String grant(Admin admin, String[] fields) throws Exception {
        AclBinding binding = new AclBinding(
            new ResourcePattern(ResourceType.fromString(fields[0]), fields[1], PatternType.fromString(fields[2])),
            new AccessControlEntry(
                "User:" + fields[3],
                fields[4],
                AclOperation.fromString(fields[5]),
                AclPermissionType.fromString(fields[6])));
        admin.createAcls(List.of(binding)).all().get();
        while (admin.describeAcls(binding.toFilter()).values().get().isEmpty()) {
            Thread.sleep(20);
        }
        return "ok";
    }

    /** Waits until exactly the running replicas are in sync, or none runs and the topic has no leader. */
    private static String settle(Admin admin, String topic, List<Integer> running) throws Exception {
        while (true) {
            var partition = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().get(0);
            var expected = partition.replicas().stream().map(Node::id).filter(running::contains).sorted().toList();
            if (partition.leader() == null || partition.leader().isEmpty()) {
                if (expected.isEmpty()) {
                    return "offline";
                }
            } else if (partition.isr().stream().map(Node::id).sorted().toList().equals(expected)) {
                return "ok";
            }
            Thread.sleep(300);
        }
    }

    private static String write(String address, String topic, String value) throws Exception {
        Properties settings = settings(address);
        settings.put("retries", "0");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, "key", value)).get();
        }
        return "ok";
    }

    /** Waits for the first message of a topic, and returns it. */
    private static String read(String address, String topic) {
        Properties settings = settings(address);
        settings.put("allow.auto.create.topics", "false");
        settings.put("fetch.max.wait.ms", "50");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            TopicPartition partition = new TopicPartition(topic, 0);
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            while (true) {
                var messages = consumer.poll(Duration.ofSeconds(1));
                if (!messages.isEmpty()) {
                    return messages.iterator().next().value();
                }
            }
        }
    }

    /** Returns all messages in the first partition of each topic that a regular expression matches. */
    private static String records(String address, String pattern) {
        Properties settings = settings(address);
        settings.put("fetch.max.wait.ms", "50");
        settings.put("auto.offset.reset", "earliest");
        List<String> values = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            var topics = consumer.listTopics().keySet().stream().filter(name -> name.matches(pattern));
            var partitions = topics.map(name -> new TopicPartition(name, 0)).toList();
            consumer.assign(partitions);
            for (var end : consumer.endOffsets(partitions).entrySet()) {
                while (consumer.position(end.getKey()) < end.getValue()) {
                    consumer.poll(Duration.ofSeconds(1)).forEach(message -> values.add(message.value()));
                }
            }
        }
        return String.join(" ", values);
    }

    private static String commit(String address, String group, String topic) {
        Properties settings = settings(address);
        settings.put("group.id", group);
        settings.put("enable.auto.commit", "false");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.commitSync(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(0)));
        }
        return "ok";
    }

    /** Waits until a group has offsets, and returns their topics. */
    private static String positions(Admin admin, String group) throws Exception {
        while (true) {
            var offsets = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
            if (!offsets.isEmpty()) {
                return String.join(" ", offsets.keySet().stream().map(TopicPartition::topic).sorted().toList());
            }
            Thread.sleep(200);
        }
    }

    private static List<Integer> ids(String list) {
        return Arrays.stream(list.split(":")).map(Integer::valueOf).toList();
    }

    private static Admin admin(String address) {
        return ADMINS.computeIfAbsent(address, key -> Admin.create(settings(key)));
    }

    private static Properties settings(String address) {
        String[] parts = address.split("@");
        Properties settings = new Properties();
        settings.put("bootstrap.servers", parts[parts.length - 1]);
        settings.put("metric.reporters", "");
        settings.put("enable.metrics.push", "false");
        if (parts.length == 2) {
            String module = "org.apache.kafka.common.security.plain.PlainLoginModule";
            settings.put("security.protocol", "SASL_PLAINTEXT");
            settings.put("sasl.mechanism", "PLAIN");
            settings.put("sasl.jaas.config", module + " required username=%1$s password=%1$s;".formatted(parts[0]));
        }
        return settings;
    }
}
