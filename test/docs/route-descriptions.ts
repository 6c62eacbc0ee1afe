/**
 * The purpose of each HTTP route, grouped by the tables of docs/reference/http-routes.md. http-routes.test.ts compares
 * that page with the routes that are served.
 */
type Groups = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** The routes of the user port and the peer port. */
export const POLICY_ROUTES: Groups = {
  node: {
    'GET /':
      'At a gateway, redirects to the member page. If that page is off, lists the base URLs of the APIs.',
    'GET /metrics': 'Returns the same Prometheus metrics as the [metrics port](#metrics-port).',
    'GET /v1/health':
      "Returns the node's `name` and `phase`, with status 200 if it is [ready](node.md#readiness) and 503 otherwise.",
    'GET /v1/node':
      "Returns the node's name, id, cluster, region, types and time (`wallMs`), for signing a request. Known callers, except API keys and testers, also get its manifest, trust level and load.",
    'GET /v1/members': "Lists the cluster's nodes, each with `id`, `name`, `types`, `url` and `isAlive`.",
    'ALL /v1/members/:id/*path':
      "At a gateway, [relays](clients.md#the-relay) a request to another node, which checks the caller's role again.",
    'GET /member{/:file}':
      'At a gateway, serves the files of the [member page](../guides/members.md), if it is turned on.',
  },
  inference: {
    'POST /v1/ask':
      "[Runs a prompt](openai-api.md#watershed-ask). A subscriber's signed request also gets a `receipt`.",
    'POST /openai/v1/chat/completions': 'Continues a conversation.',
    'POST /openai/v1/responses':
      'Continues a conversation in the format of the [Responses API](openai-api.md#responses).',
    'POST /openai/v1/completions': 'Continues a text.',
    'POST /openai/v1/embeddings': 'Returns one vector for each text.',
    'GET /openai/v1/models': 'Lists the models that the gateway offers.',
    'GET /openai/v1/models/*name': 'Returns one entry of that list.',
    'POST /anthropic/v1/messages':
      'Continues a conversation in the format of the [Messages API](anthropic-api.md).',
    'POST /anthropic/v1/messages/count_tokens':
      "[Counts a prompt's tokens](anthropic-api.md#counting-tokens), which is billed.",
    'GET /anthropic/v1/models': "Lists the models in Anthropic's format.",
    'GET /anthropic/v1/models/*name': 'Returns one entry of that list.',
    'POST /v1/agents': 'Starts an agent.',
    'GET /v1/agents': "Lists the caller's agents, and the hosts that did not reply.",
    'GET /v1/agents/:id': "Returns an agent's status and results, and the pods that it has read.",
    'DELETE /v1/agents/:id': 'Stops an agent. `?revoke=true` withdraws the consent to it.',
  },
  pods: {
    'GET /v1/pod-hosts': 'At any node, lists the pod hosts. A pod host adds its own state as `self`.',
    'GET /v1/pods/:owner': "At a pod host, lists the caller's own pods.",
    'GET /v1/pods/:owner/:number': "Lists a pod's versions and access receipts, without data.",
    'GET /v1/pods/:owner/:number/copy': "At a pod host, describes that host's replica to the owner.",
    'GET /v1/pods/:owner/:number/contents': 'Reads the current versions.',
    'PUT /v1/pods/:owner/:number/contents': 'Writes a version of up to 4 MiB.',
    'GET /v1/pods/:owner/:number/chunks': 'Downloads one chunk of a version.',
    'PUT /v1/pods/:owner/:number/chunks': 'Uploads one chunk of a larger version.',
    'PUT /v1/pods/:owner/:number/upload': 'Completes an upload, so that its chunks become a version.',
    'PUT /v1/pods/:owner/:number/policy': 'Creates a pod, or changes its policy.',
    'PUT /v1/pods/:owner/:number/consent':
      'Requests, grants or withdraws consent, and acknowledges access receipts.',
    'PUT /v1/pods/:owner/:number/deletion':
      'Deletes a pod. Returns the certificate, or the hosts that have not confirmed.',
    'GET /v1/accounts/:id/pods':
      "At a pod host, lists an account's `pods` without names or contents. `noticesLeftUs` has the time left on each notice of erasure.",
  },
  accounts: {
    'GET /v1/keys':
      "Lists the caller's [API keys](access.md#api-keys), each with `id`, `status`, `spentTokens` and its limits (`grant`). Operators select another account with `?owner=ID`.",
    'POST /v1/keys':
      "Submits the caller's signed creation or revocation of an API key. Returns `isConfirmed: true` once a majority of key hosts has stored it.",
    'GET /v1/account': 'Returns the balance, the free answers and the tariffs.',
    'GET /v1/account/readers/:id':
      'Returns `isKnown`, which is false if the key with this id could not use a consent here.',
    'GET /v1/account/standing':
      "Returns the [locks, blocks and notices](../guides/accounts.md#http-api) on the caller's account.",
    'GET /v1/account/entries':
      'Returns every ledger document about the caller, for a [takeout](../guides/leaving.md).',
    'GET /v1/bill':
      "Returns a bill with its receipts, e.g. for `?month=2026-12`. With `?at=` and a receipt's `wallUs`, it returns only that line.",
    'GET /v1/receipts':
      "Returns receipts, bills and payments by whole months. Start with `?from=0`, and pass each response's `next` as `from`.",
    'GET /v1/ledger':
      'Returns tariffs and totals. Operators also get the journal, `memos` (names and invitations) and, with `?asOfUs=`, `charges` per account.',
    'GET /v1/vouchers':
      "Returns the gateway's id, epoch and address, which an operator needs to sign an [invitation link](../guides/billing.md#invitation-links).",
    'POST /v1/vouchers': "Redeems an invitation link's voucher, and opens an account.",
    'GET /v1/settlements':
      'At a bridge, returns the debts between this cluster and its partners. `?entries=N` adds the entries of statement N, or the unsettled ones for 0. `incomplete` is set until it has compared its records with the partners’.',
  },
  management: {
    'POST /v1/decisions':
      'Accepts up to 32 `documents` that the decision log has [lost](../internals/rollbacks.md): its charter, decisions and resolutions.',
    'POST /v1/resubmission':
      "Returns which of the caller's `entries` (hashes) the ledger lacks, and the operators whose [resubmission](../internals/rollbacks.md) is missing.",
    'GET /v1/decisions':
      "Returns the decision log and the settings in force. The council's log is under `council`.",
    'GET /v1/trust':
      "Lists the attestors, publishers and auditors, and each node's rulings and attestations. An index node adds the current [trust levels](trust.md) and vouches. For operators, `?without=ID,ID` adds the effects of a `removal`, assuming that the nodes in `pending=ID,ID` go too.",
    'POST /v1/vouches': 'Makes this node vouch for another, or withdraw its vouch.',
    'GET /v1/models':
      "Lists the published models in this node's registry, with their versions and download progress. `?routes=true` adds whether each model can be routed. A node without a registry returns 404.",
    'PUT /v1/contents/:hash': 'Uploads a chunk of a model that is being published.',
    'POST /v1/envelopes':
      "Submits one protocol message, such as a vote, a ledger entry or a model release, and returns the reply. The node then checks the message's own signatures. Only an admin may order it to change its models or end a quarantine.",
    'POST /v1/messages/:type/:operation':
      "At a gateway, sends a [feature's message](../internals/extending.md#adding-a-message), given as JSON, under the gateway's own user identity.",
    'GET /v1/cluster':
      'Returns the [board](../internals/cluster-board.md), with the decision log that verifies it.',
    'GET /v1/cluster/kept':
      "Compares checksums of an operator's key folder with the node, and returns the documents that the folder should keep.",
    'POST /v1/cluster/kept': 'Resubmits a ruling, or the offer or end of a peering, from a key folder.',
    'POST /v1/cluster': 'Adds signed admissions, renewals, peerings and drafts to the board.',
    'POST /v1/cluster/invitations': 'Issues an invitation for a node to join, or for a cluster to peer.',
    'POST /v1/cluster/partners': 'Makes this bridge contact the cluster that issued a peering invitation.',
    'POST /v1/cluster/partners/revocations':
      "Delivers a [revocation list](../internals/cluster-board.md#revocation-lists) from this node, and returns the partner's receipt.",
    'POST /v1/survey':
      "Collects the nodes' measurements for [`cluster export`](operations.md#exporting-a-scenario).",
    'POST /v1/dashboard/logins': 'Returns a token for one login to the dashboard.',
    'DELETE /v1/dashboard/logins': "Ends the caller's dashboard sessions at this node.",
    'ALL /dashboard{/*rest}': "Serves the [dashboard's routes](#dashboard).",
  },
  peers: {
    'POST /v1/cluster/apply': "Stores a node's application, and returns the cluster's founding documents.",
    'POST /v1/cluster/admission':
      "Returns the applicant's certificate and the board, once the operators have signed.",
    'POST /v1/cluster/sync':
      "Merges the caller's board, or returns this node's board if their hashes differ.",
    'POST /v1/cluster/report':
      'Exchanges cluster records, decisions and peerings with another cluster. A new partner presents its invitation.',
    'POST /v1/cluster/revocations':
      "Stores a partner's [revocation list](../internals/cluster-board.md#revocation-lists), and returns a signed receipt.",
    'GET /v1/contents/:hash':
      'Downloads a [large blob](../internals/transport.md#large-blobs), or a range of it. Needs the bearer token from the message that named the blob.',
    'GET /v1/reports/service':
      "Returns the node's models, trust level, sessions, failed probes and replica counts, for `node status`.",
    'GET /v1/reports/activity':
      "Returns recent events and requests, for the dashboard. Needs an operator's grant.",
    'GET /v1/reports/money': "Returns billing data, for the dashboard. Needs an operator's grant.",
    'GET /v1/reports/measurements':
      "Returns round trips and statistics of recent requests, for `cluster export`. Needs an operator's grant.",
  },
};

/** The routes that need a role, except on the user ports of `watershed live`. */
export const ANONYMOUS_ROUTES: readonly string[] = [
  'GET /metrics',
  'GET /v1/members',
  'ALL /v1/members/:id/*path',
  'POST /v1/ask',
  'POST /anthropic/v1/messages',
  'POST /anthropic/v1/messages/count_tokens',
  'GET /anthropic/v1/models',
  'GET /anthropic/v1/models/*name',
  'POST /openai/v1/chat/completions',
  'POST /openai/v1/responses',
  'POST /openai/v1/completions',
  'POST /openai/v1/embeddings',
  'GET /openai/v1/models',
  'GET /openai/v1/models/*name',
  'POST /v1/agents',
  'GET /v1/agents',
  'GET /v1/agents/:id',
  'DELETE /v1/agents/:id',
  'GET /v1/pod-hosts',
  'GET /v1/ledger',
  'GET /v1/vouchers',
  'GET /v1/decisions',
  'GET /v1/models',
  'POST /v1/messages/:type/:operation',
  'GET /v1/reports/service',
];

/** The routes that the route policy does not list. The page names the callers of each group. */
export const OTHER_ROUTES: Groups = {
  metrics: {
    'GET /healthz': 'Returns 200 while the process runs. Use it to decide on restarts.',
    'GET /readyz':
      'Returns 200 if the node is [ready](node.md#readiness), and otherwise 503 with the reason.',
    'GET /metrics':
      'Returns [Prometheus metrics](operations.md#health-checks-and-metrics), which identify no user or pod.',
  },
  admin: {
    'GET /status': 'Returns the report of `node status`.',
    'GET /manifest': "Returns the node's name and manifest.",
    'GET /models': "Lists the published models in the node's registry.",
    'GET /money': 'Returns billing data, for the dashboard of `watershed live`.',
    'GET /problems': "Lists the node's current problems, for the dashboard of `watershed live`.",
    'GET /reports':
      "Streams the node's state and requests to `watershed live`, after a restart with `node start`.",
    'POST /v1/ask':
      'Runs a prompt from the dashboard of `watershed live` as on the user port, but without a key.',
    'GET /rollback':
      'Returns the state of a [rollback](../internals/rollbacks.md), for `node acknowledge-restore`.',
    'GET /usage-database': 'Streams a consistent copy of `usage.mdb`, for `node backup`.',
    'POST /verify-disk': "Reads the node's records back, repairs them if possible, and returns `isIntact`.",
    'POST /update-model': 'Updates a model of `node.yaml`, for `node update-model`.',
    'POST /vouch': 'Makes the node vouch for another, or withdraw its vouch.',
    'POST /orders':
      'Orders the node to pull, update, check or remove a model, end a quarantine, confirm its clock, reset a majority or open a closed cluster.',
    'GET /v1/cluster': 'Returns the board, as on the user port.',
    'GET /v1/cluster/kept': 'Compares a key folder with the node, as on the user port.',
    'POST /v1/cluster': 'Adds signed documents to the board, as on the user port.',
    'POST /v1/cluster/invitations': 'Issues an invitation, as on the user port.',
    'POST /v1/cluster/partners': 'Contacts another cluster, as on the user port.',
    'POST /v1/cluster/partners/revocations': 'Delivers a revocation list, as on the user port.',
    'GET /v1/cluster/membership':
      'Returns whether the node is a member, why it cannot join, and the data that it has yet to hand over.',
    'POST /v1/cluster/leave': "Hands over the node's data and leaves the cluster, for `node leave`.",
    'POST /v1/cluster/rejoin': 'Rejoins the cluster through the given member.',
    'POST /discovery/discoverClusters': "Lists the known clusters, for the library's `connectNode`.",
    'POST /discovery/joinCluster': 'Rejoins the cluster, for `connectNode`.',
    'POST /discovery/leaveCluster': 'Leaves the cluster, for `connectNode`.',
    'POST /discovery/announceCapabilities':
      "Announces the node's capabilities to the cluster, for `connectNode`.",
  },
  'node-dashboard': {
    'GET /login': 'Serves the page that a login link opens. Needs no session.',
    'GET /login.js': "Serves that page's script. Needs no session.",
    'POST /session': 'Exchanges a login token for a session cookie. Needs no session.',
    'GET /problems': 'Lists the problems that `node status` reports.',
    'GET /ask/targets':
      'Tells the Ask view whether this node is a gateway. The view then calls `POST /v1/ask` with an API key.',
    'GET /ask/trace': 'Returns the id under which the dashboard shows the recent request `?request=ID`.',
  },
  'live-dashboard': {
    'GET /ask/targets': 'Lists the gateways for the Ask view.',
    'POST /ask/:index': 'Relays a prompt to `POST /v1/ask` at the gateway with that position in the list.',
  },
  queries: {
    'GET /api/header': 'Describes the clusters and nodes, and gives the number of frames.',
    'GET /api/frames':
      'Returns frames, which are periodic snapshots of the federation. `?every=10` returns every tenth.',
    'GET /api/requests':
      'Lists up to `limit` requests (default 100), filtered by `outcome`, `cluster`, `model` or `open=true`. `order=slowest` sorts them by latency.',
    'GET /api/requests/:id': "Returns one request's trace.",
    'GET /api/latencies': 'Returns the median and 95th percentile of the latency.',
    'GET /api/latencies/parts':
      'Returns latencies for each of `parts` intervals, optionally of one `cluster` or `model`.',
    'GET /api/metrics': 'Lists the metrics that can be charted.',
    'GET /api/series': 'Returns one `metric` over time, in `parts` intervals.',
    'GET /api/decisions': 'Returns the proposals and voting rules.',
    'GET /api/money': 'Returns the billing totals of a live federation or of its recording.',
    'GET /api/events': 'Lists the events. Recordings only.',
    'GET /api/affairs':
      'Returns the state of pods, models and trust levels at the time `until`. Recordings only.',
    'GET /api/failures': 'Groups the failed requests by cause. Recordings only.',
    'GET /api/outcomes': 'Counts the outcomes of the requests that were sent between `from` and `until`.',
    'GET /api/why': 'Explains the `subject` with the given `name`, as `watershed why` does. Recordings only.',
    'GET /api/sequence/subjects': 'Lists the subjects of sequence charts. Recordings only.',
    'GET /api/sequence':
      'Returns the sequence chart of the subject `of`, or the progress of its computation. Recordings only.',
    'GET /api/summary': 'Returns `summary.json`. Recordings only.',
  },
};
