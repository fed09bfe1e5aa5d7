import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The Kafka clients of a trial. Each line of input is a command, and gets one line as its answer. Tabs separate words.
 * SETTINGS are NAME=VALUE pairs, separated by spaces.
 *
 * <ul>
 *   <li>{@code read READER SETTINGS PATTERN} starts a consumer, and {@code close READER} ends it.
 *   <li>{@code share READER SETTINGS PATTERN} starts a consumer of a share group.
 *   <li>{@code disconnect} ends the producers and the admin clients.
 *   <li>{@code waiting} answers with the consumers that have topics to read, but no partitions yet.
 *   <li>{@code receive} answers with the reader, the topic and the text of each new record.
 *   <li>{@code publish SETTINGS SECONDS AGE TOPIC TEXT...} answers with the acknowledged texts. Their timestamps are AGE
 *       seconds old. With a {@code transactional.id}, they form one transaction.
 *   <li>{@code replicas SETTINGS} answers with the numbers of brokers and topics, if all replicas are in sync.
 *   <li>{@code topics SETTINGS} answers with the names of all topics, or with none after an error.
 *   <li>{@code try SETTINGS ACTION NAME} answers with {@code done}, {@code denied} or another error. See {@link #act}.
 * </ul>
 */
public class KafkaTrialClients {
    private static final Duration POLL = Duration.ofSeconds(1);
    private static final Set<List<Object>> seen = ConcurrentHashMap.newKeySet();
    private static final Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
    private static final Map<String, Admin> admins = new HashMap<>();
    private static final Map<String, Thread> readers = new ConcurrentHashMap<>();
    private static final Set<Thread> joined = ConcurrentHashMap.newKeySet();
    private static final ConcurrentLinkedQueue<String> arrived = new ConcurrentLinkedQueue<>();

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            System.out.println(String.join("\t", answer(line.split("\t"))));
        }
        Runtime.getRuntime().halt(0);
    }

    private static List<String> answer(String[] words) throws Exception {
        var answer = new ArrayList<String>();
        switch (words[0]) {
            case "read" -> open(words[1], () -> read(words[1], settings(words[2]), words[3]));
            case "share" -> open(words[1], () -> share(words[1], settings(words[2]), words[3]));
            case "close" -> readers.remove(words[1]);
            case "disconnect" -> {
                producers.values().forEach(producer -> producer.close(Duration.ZERO));
                producers.clear();
                admins.values().forEach(admin -> admin.close(Duration.ZERO));
                admins.clear();
            }
            case "waiting" -> readers.forEach((reader, thread) -> {
                if (!joined.contains(thread)) {
                    answer.add(reader);
                }
            });
            case "receive" -> {
                while (!arrived.isEmpty()) {
                    answer.add(arrived.remove());
                }
            }
            case "publish" -> answer.addAll(publish(words));
            case "replicas" -> answer.add(replicas(words[1]));
            case "topics" -> answer.addAll(topics(words[1]));
            case "try" -> answer.add(attempt(words[1], words[2], words[3]));
            default -> throw new IllegalArgumentException(words[0]);
        }
        return answer;
    }

    private static Properties settings(String pairs) {
        var properties = new Properties();
        for (String pair : pairs.split(" ")) {
            properties.put(pair.split("=", 2)[0], pair.split("=", 2)[1]);
        }
        return properties;
    }

    private static void open(String reader, Runnable loop) {
        var thread = new Thread(loop);
        readers.put(reader, thread);
        thread.start();
    }

    private static boolean isOpen(String reader) {
        return readers.get(reader) == Thread.currentThread();
    }

    /** Passes a record on. A group reads some records again after a rebalance, and those are no second copies. */
    private static void report(String reader, ConsumerRecord<String, String> record) {
        boolean isOurs = record.value() != null && record.value().matches("trial-\\d+|hello");
        if (isOurs && seen.add(List.of(reader, record.topic(), record.partition(), record.offset()))) {
            arrived.add(String.join("\t", reader, record.topic(), record.value()));
        }
    }

    private static void read(String reader, Properties settings, String pattern) {
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            if (pattern.contains("\\Q")) {
                consumer.subscribe(Pattern.compile(pattern));
            } else {
                consumer.subscribe(List.of(pattern));
            }
            while (isOpen(reader)) {
                try {
                    consumer.poll(POLL).forEach(record -> report(reader, record));
                    if (!consumer.assignment().isEmpty() || !hasTopics(consumer)) {
                        consumer.assignment().forEach(consumer::position);
                        joined.add(Thread.currentThread());
                    }
                } catch (KafkaException error) {
                    error.printStackTrace();
                }
            }
        }
    }

    private static boolean hasTopics(KafkaConsumer<String, String> consumer) {
        return consumer.listTopics(Duration.ofSeconds(10)).keySet().stream().anyMatch(name -> !name.startsWith("__"));
    }

    /** Reads in a share group. A record counts once the brokers have saved an acknowledgement. */
    private static void share(String reader, Properties settings, String pattern) {
        var unsaved = new ArrayList<ConsumerRecord<String, String>>();
        var expression = Pattern.compile(pattern.contains("\\Q") ? pattern : Pattern.quote(pattern));
        var groupSettings = new ArrayList<AlterConfigOp>();
        for (String name : settings.stringPropertyNames()) {
            if (name.startsWith("share.")) {
                groupSettings.add(new AlterConfigOp(new ConfigEntry(name, (String) settings.remove(name)), OpType.SET));
            }
        }
        var group = new ConfigResource(ConfigResource.Type.GROUP, reader);
        try (var admin = Admin.create(settings);
            var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            while (isOpen(reader)) {
                try {
                    if (!groupSettings.isEmpty()) {
                        admin.incrementalAlterConfigs(Map.of(group, groupSettings)).all().get();
                        groupSettings.clear();
                    }
                    // A share consumer takes no pattern.
                    var topics = admin.listTopics().names().get().stream().filter(expression.asMatchPredicate()).toList();
                    if (topics.isEmpty()) {
                        Thread.sleep(POLL.toMillis());
                        continue;
                    }
                    consumer.subscribe(topics);
                    consumer.poll(POLL).forEach(unsaved::add);
                    if (!joined.contains(Thread.currentThread()) && isAssigned(admin, reader)) {
                        // A share group gets its first offset with its first fetch.
                        consumer.poll(POLL).forEach(unsaved::add);
                        joined.add(Thread.currentThread());
                    }
                    var errors = consumer.commitSync().values();
                    if (!errors.isEmpty() && errors.stream().allMatch(Optional::isEmpty)) {
                        unsaved.forEach(record -> report(reader, record));
                        unsaved.clear();
                    }
                } catch (KafkaException | ExecutionException | InterruptedException error) {
                    error.printStackTrace();
                }
            }
        }
    }

    private static boolean isAssigned(Admin admin, String group) throws ExecutionException, InterruptedException {
        var members = admin.describeShareGroups(List.of(group)).all().get().get(group).members();
        return members.stream().anyMatch(member -> !member.assignment().topicPartitions().isEmpty());
    }

    private static List<String> publish(String[] words) {
        boolean isTransaction = settings(words[1]).containsKey("transactional.id");
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(Long.parseLong(words[2]));
        long timestamp = System.currentTimeMillis() - TimeUnit.SECONDS.toMillis(Long.parseLong(words[3]));
        var texts = Arrays.asList(words).subList(5, words.length);
        var writes = new ArrayList<Future<?>>();
        var acknowledged = new ArrayList<String>();
        boolean isNew = !producers.containsKey(words[1]);
        var producer = producers.computeIfAbsent(
            words[1], pairs -> new KafkaProducer<>(settings(pairs), new StringSerializer(), new StringSerializer()));
        try {
            if (isTransaction) {
                if (isNew) {
                    producer.initTransactions();
                }
                producer.beginTransaction();
            }
            for (String text : texts) {
                writes.add(producer.send(new ProducerRecord<>(words[4], null, timestamp, null, text)));
            }
            if (isTransaction) {
                producer.commitTransaction();
            }
            for (int number = 0; number < texts.size(); number++) {
                writes.get(number).get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
                acknowledged.add(texts.get(number));
            }
        } catch (Exception error) {
            System.err.println("no acknowledgement for " + words[4] + ": " + error);
            if (isTransaction) {
                // The next producer with this id ends the open transaction.
                producers.remove(words[1]).close(Duration.ZERO);
            }
        }
        return acknowledged;
    }

    private static Set<String> topics(String pairs) throws InterruptedException {
        Admin admin = admins.computeIfAbsent(pairs, own -> Admin.create(settings(own)));
        try {
            return admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        } catch (ExecutionException error) {
            error.printStackTrace();
            return Set.of();
        }
    }

    private static String attempt(String pairs, String action, String name) {
        try {
            act(pairs, action, name);
            return "done";
        } catch (Exception error) {
            Throwable cause = error instanceof ExecutionException ? error.getCause() : error;
            return cause instanceof AuthorizationException ? "denied" : cause.toString().replaceAll("\\s+", " ");
        }
    }

    /** Does something with a topic. {@code join} takes a group, and {@code own} creates, uses and deletes its topic. */
    private static void act(String pairs, String action, String name) throws Exception {
        Admin admin = admins.computeIfAbsent(pairs, own -> Admin.create(settings(own)));
        var change = List.of(new AlterConfigOp(new ConfigEntry("retention.ms", "1"), OpType.SET));
        switch (action) {
            case "delete" -> admin.deleteTopics(List.of(name)).all().get();
            case "change" ->
                admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, name), change)).all().get();
            case "join" -> admin.alterConsumerGroupOffsets(name, Map.of(new TopicPartition("t", 0), new OffsetAndMetadata(0)))
                .all().get();
            case "grant" -> {
                var topic = new ResourcePattern(ResourceType.TOPIC, name, PatternType.LITERAL);
                var entry = new AccessControlEntry("User:*", "*", AclOperation.ALL, AclPermissionType.ALLOW);
                admin.createAcls(List.of(new AclBinding(topic, entry))).all().get();
            }
            case "read" -> firstRecord(pairs, name);
            case "own" -> {
                admin.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all().get();
                try (var producer = new KafkaProducer<>(settings(pairs), new StringSerializer(), new StringSerializer())) {
                    producer.send(new ProducerRecord<>(name, "request")).get();
                }
                firstRecord(pairs, name).orElseThrow();
                admin.deleteTopics(List.of(name)).all().get();
            }
            default -> throw new IllegalArgumentException(action);
        }
    }

    /** Returns the first record of a topic, or nothing if none arrives in a minute. */
    private static Optional<String> firstRecord(String pairs, String topic) {
        var partitions = List.of(new TopicPartition(topic, 0));
        try (var consumer = new KafkaConsumer<>(settings(pairs), new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            consumer.position(partitions.get(0));
            for (int polls = 0; polls < 60; polls++) {
                for (var record : consumer.poll(POLL)) {
                    return Optional.ofNullable(record.value());
                }
            }
        }
        return Optional.empty();
    }

    private static String replicas(String pairs) {
        Admin admin = admins.computeIfAbsent(pairs, own -> Admin.create(settings(own)));
        try {
            var names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
            for (var topic : admin.describeTopics(names).allTopicNames().get().values()) {
                if (topic.partitions().stream().anyMatch(own -> own.isr().size() < own.replicas().size())) {
                    return topic.name() + " is not in sync";
                }
            }
            return admin.describeCluster().nodes().get().size() + "\t" + names.size();
        } catch (Exception error) {
            return error.getClass().getName();
        }
    }
}
