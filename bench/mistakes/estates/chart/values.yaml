brokers:
  press:
    peer: plant
    sends: sensors/#
  lathe:
    peer: plant
    sends: sensors/#
  plant:
    peer: office
    sends: sensors/power/#
  office:
    peer: plant
    sends: shifts/#
