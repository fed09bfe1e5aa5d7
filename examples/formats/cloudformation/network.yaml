AWSTemplateFormatVersion: "2010-09-09"
Parameters:
  Conduit: {Type: String, Default: "false"}
  Password: {Type: String, NoEcho: true}
Resources:
  Hub:
    Type: AWS::AmazonMQ::Broker
    Properties:
      BrokerName: hub
      EngineType: ACTIVEMQ
      DeploymentMode: SINGLE_INSTANCE
      HostInstanceType: mq.m5.large
      PubliclyAccessible: false
      Users: [{Username: network, Password: !Ref Password}]
  Shop:
    Type: AWS::AmazonMQ::Broker
    Properties:
      BrokerName: shop
      EngineType: ACTIVEMQ
      DeploymentMode: SINGLE_INSTANCE
      HostInstanceType: mq.m5.large
      PubliclyAccessible: false
      Users: [{Username: network, Password: !Ref Password}]
  Uplink:
    Type: AWS::AmazonMQ::Configuration
    Properties:
      Name: uplink
      EngineType: ACTIVEMQ
      Data: !Base64
        Fn::Sub:
          - |
            <broker xmlns="http://activemq.apache.org/schema/core">
              <networkConnectors>
                <networkConnector name="uplink" userName="network" uri="static:(${Endpoint})"
                                  duplex="true" conduitSubscriptions="${Conduit}"/>
              </networkConnectors>
            </broker>
          - Endpoint: !Select [0, !GetAtt Hub.OpenWireEndpoints]
  ShopUplink:
    Type: AWS::AmazonMQ::ConfigurationAssociation
    Properties:
      Broker: !Ref Shop
      Configuration: {Id: !Ref Uplink, Revision: !GetAtt Uplink.Revision}
