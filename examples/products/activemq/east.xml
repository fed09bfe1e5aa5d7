<beans xmlns="http://www.springframework.org/schema/beans">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="east">
    <networkConnectors>
      <networkConnector name="to-hub" uri="static:(tcp://hub.example:61616)" duplex="true" networkTTL="2">
        <dynamicallyIncludedDestinations><topic physicalName="prices.&gt;"/></dynamicallyIncludedDestinations>
      </networkConnector>
    </networkConnectors>
    <transportConnectors>
      <transportConnector name="openwire" uri="tcp://0.0.0.0:61616"/>
    </transportConnectors>
  </broker>
</beans>
