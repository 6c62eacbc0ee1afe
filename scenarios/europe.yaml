# yaml-language-server: $schema=./library.schema.json
# Defines Europe as one region, for clusters with nodes in several countries. Assumed: the latency from this
# region to any other place in Europe equals that between France and Germany.
regions:
  eu: { label: Europe, latitude: 50.85, longitude: 4.35 } # Brussels

roundTrips:
  eu: { eu/fr: 14ms, eu/de: 14ms }
