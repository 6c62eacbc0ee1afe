# yaml-language-server: $schema=./library.schema.json
# World regions and the latencies between them. Round trips: Microsoft, "Azure network round-trip latency
# statistics", 30 days ending 2026-07-30, 95th percentile; row = source, column = destination. One-way
# latency is taken as half of the round trip. The distribution is Watershed's own model: a constant share
# for propagation (network.fixed, 90 %), plus an exponential part that makes the 95th percentile match.
# Coordinates are those of the cities nearest to the data centres.
regions:
  eu/fr: { label: France Central, latitude: 48.86, longitude: 2.35 } # Paris
  eu/de: { label: Germany West Central, latitude: 50.11, longitude: 8.68 } # Frankfurt
  americas/us-east: { label: East US, latitude: 36.67, longitude: -78.39 } # Boydton, Virginia
  americas/us-west: { label: West US, latitude: 37.78, longitude: -122.42 } # San Francisco Bay, California
  americas/brazil: { label: Brazil South, latitude: -23.55, longitude: -46.63 } # São Paulo
  asia-pac/japan: { label: Japan East, latitude: 35.68, longitude: 139.77 } # Tokyo
  asia-pac/korea: { label: Korea Central, latitude: 37.57, longitude: 126.98 } # Seoul
  asia-pac/australia: { label: Australia East, latitude: -33.87, longitude: 151.21 } # Sydney

# Assumed, not measured: two data centres in one city are one or two milliseconds apart.
insideRegion: 2ms

roundTrips:
  eu/fr:
    eu/de: 14ms
    americas/us-east: 90ms
    americas/us-west: 152ms
    americas/brazil: 192ms
    asia-pac/japan: 241ms
    asia-pac/korea: 267ms
    asia-pac/australia: 279ms
  eu/de:
    eu/fr: 14ms
    americas/us-east: 97ms
    americas/us-west: 157ms
    americas/brazil: 199ms
    asia-pac/japan: 246ms
    asia-pac/korea: 272ms
    asia-pac/australia: 290ms
  americas/us-east:
    eu/fr: 90ms
    eu/de: 97ms
    americas/us-west: 74ms
    americas/brazil: 119ms
    asia-pac/japan: 165ms
    asia-pac/korea: 191ms
    asia-pac/australia: 207ms
  americas/us-west:
    eu/fr: 152ms
    eu/de: 158ms
    americas/us-east: 72ms
    americas/brazil: 171ms
    asia-pac/japan: 110ms
    asia-pac/korea: 134ms
    asia-pac/australia: 142ms
  americas/brazil:
    eu/fr: 193ms
    eu/de: 201ms
    americas/us-east: 121ms
    americas/us-west: 170ms
    asia-pac/japan: 265ms
    asia-pac/korea: 289ms
    asia-pac/australia: 298ms
  asia-pac/japan:
    eu/fr: 245ms
    eu/de: 250ms
    americas/us-east: 165ms
    americas/us-west: 109ms
    americas/brazil: 275ms
    asia-pac/korea: 35ms
    asia-pac/australia: 105ms
  asia-pac/korea:
    eu/fr: 266ms
    eu/de: 271ms
    americas/us-east: 192ms
    americas/us-west: 133ms
    americas/brazil: 296ms
    asia-pac/japan: 36ms
    asia-pac/australia: 132ms
  asia-pac/australia:
    eu/fr: 280ms
    eu/de: 291ms
    americas/us-east: 206ms
    americas/us-west: 141ms
    americas/brazil: 298ms
    asia-pac/japan: 105ms
    asia-pac/korea: 137ms
