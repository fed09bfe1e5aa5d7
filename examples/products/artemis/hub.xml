<configuration xmlns="urn:activemq">
  <core xmlns="urn:activemq:core">
    <name>hub</name>
    <broker-connections>
      <amqp-connection uri="tcp://east.example:5672" name="from-east">
        <federation>
          <local-address-policy name="prices"><include address-match="prices.#"/></local-address-policy>
        </federation>
      </amqp-connection>
      <amqp-connection uri="tcp://west.example:5672" name="from-west">
        <federation>
          <local-address-policy name="prices"><include address-match="prices.#"/></local-address-policy>
        </federation>
      </amqp-connection>
    </broker-connections>
    <acceptors><acceptor name="amqp">tcp://0.0.0.0:5672?protocols=AMQP</acceptor></acceptors>
  </core>
</configuration>
