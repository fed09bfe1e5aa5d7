<beans xmlns="http://www.springframework.org/schema/beans">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="hub">
    <networkConnectors>
      <networkConnector name="to-west" uri="static:(tcp://west.example:61616)" duplex="true" networkTTL="2">
        <dynamicallyIncludedDestinations><topic physicalName="prices.&gt;"/></dynamicallyIncludedDestinations>
      </networkConnector>
    </networkConnectors>
    <transportConnectors>
      <transportConnector name="openwire" uri="tcp://0.0.0.0:61616"/>
    </transportConnectors>
  </broker>
</beans>
