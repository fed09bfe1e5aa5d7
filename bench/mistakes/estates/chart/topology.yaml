momlint: 1
deployment: .
topics:
  "sensors/power/#": {publishers: [press, lathe], subscribers: [plant, office]}
  "sensors/camera/#": {publishers: [press, lathe], subscribers: [plant], never: [office]}
  "shifts/#": {publishers: [office], subscribers: [plant]}
