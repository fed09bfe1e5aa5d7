import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import javax.jms.*;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.broker.BrokerFactory;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.command.ActiveMQDestination;

/** Runs several brokers in one JVM. Reads one command per line, and answers each with one line. */
public class ActiveMqDriver {
    static final int FLOOD = 2000;
    static final String PULL = "?consumer.prefetchSize=0";
    static final Map<String, BrokerService> brokers = new LinkedHashMap<>();
    static final Map<String, Connection> connections = new HashMap<>();
    static final BlockingQueue<String> received = new LinkedBlockingQueue<>(FLOOD);

    public static void main(String[] arguments) throws IOException {
        PrintStream answers = System.out;
        System.setOut(System.err);
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = commands.readLine()) != null; ) {
            try {
                answers.println("ok\t" + run(line.split("\t")));
            } catch (Exception error) {
                answers.println("error\t" + error.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    static String run(String[] words) throws Exception {
        switch (words[0]) {
            case "start" -> {
                BrokerService broker = BrokerFactory.createBroker("xbean:file:" + words[2] + "?validate=false");
                brokers.put(words[1], broker);
                broker.start();
            }
            case "bridges" -> {
                return "" + brokers.values().stream().flatMap(broker -> broker.getNetworkConnectors().stream())
                    .flatMap(connector -> connector.activeBridges().stream())
                    .filter(bridge -> bridge.getRemoteBrokerName() != null).count();
            }
            case "subscribe" -> session(words[1]).createConsumer(destination(words[2])).setMessageListener(message ->
                received.offer(((org.apache.activemq.command.Message) message).getType() + " " + words[1] + " " + words[2]));
            case "register" -> durableSubscriber(words[1], words[2]).close();
            case "take" -> {
                MessageConsumer consumer = words[2].startsWith("queue://")
                    ? session(words[1]).createConsumer(destination(words[2] + PULL))
                    : durableSubscriber(words[1], words[2] + PULL);
                // Without prefetching, the broker answers each request, so a slow machine cannot hide a message.
                return "" + (consumer.receiveNoWait() != null);
            }
            case "send" -> {
                Session session = session(words[1]);
                Message message = session.createMessage();
                message.setJMSType(words[1] + " " + words[2]);
                session.createProducer(destination(words[2])).send(message);
            }
            case "settle" -> settle();
            case "received" -> {
                return String.join("\t", received);
            }
            case "halt" -> {
                if (connections.containsKey(words[1])) connections.remove(words[1]).close();
                brokers.remove(words[1]).stop();
            }
            case "stop" -> stop();
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    static Destination destination(String name) {
        return ActiveMQDestination.createDestination(name, ActiveMQDestination.TOPIC_TYPE);
    }

    static MessageConsumer durableSubscriber(String broker, String topic) throws JMSException {
        return session(broker).createDurableSubscriber((Topic) destination(topic), "durable");
    }

    static Session session(String name) throws JMSException {
        if (!connections.containsKey(name)) {
            connections.put(name, new ActiveMQConnectionFactory("vm://" + name + "?create=false").createConnection());
            connections.get(name).setClientID("client-of-" + name);
            connections.get(name).start();
        }
        return connections.get(name).createSession(false, Session.AUTO_ACKNOWLEDGE);
    }

    /** Waits until no broker thread has had work for several polls in a row. */
    static void settle() throws InterruptedException {
        for (int quiet = 0, polls = 0; quiet < 6 && polls < 500 && received.size() < FLOOD; polls++) {
            Thread.sleep(15);
            boolean busy = Thread.getAllStackTraces().entrySet().stream().anyMatch(entry ->
                entry.getKey().getName().matches("ActiveMQ.*|trigger.*")
                    && entry.getKey().getState() == Thread.State.RUNNABLE
                    && !(entry.getValue().length > 0 && entry.getValue()[0].getMethodName().matches("read0|poll|accept|wait")));
            quiet = busy ? 0 : quiet + 1;
        }
    }

    static void stop() throws Exception {
        for (Connection connection : connections.values()) connection.close();
        for (BrokerService broker : brokers.values()) {
            for (var connector : broker.getNetworkConnectors()) connector.stop();
        }
        for (BrokerService broker : brokers.values()) broker.stop();
        connections.clear();
        brokers.clear();
        received.clear();
    }
}
