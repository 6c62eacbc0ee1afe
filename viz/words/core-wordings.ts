/** The table behind `reword`: the core's texts that need a clearer wording. Texts that are already clear have no entry. */
import { formatSpan } from './clock.ts';
import { TRUST_LEVELS } from './trust.ts';

/** A replacement, as for `String.replace`. */
type Wording = string | ((text: string, ...values: string[]) => string);

const levelOf = (level: string): string => TRUST_LEVELS[Number(level)] ?? level;

/** In a key, `{}` stands for a value such as a name or a number. A wording refers to the values as `$1`, `$2` and `$3`. */
export const WORDINGS: Readonly<Record<string, Wording>> = {
  // Pod placement and deletion (core/schema/notes.ts).
  'is to have a copy, and has taken none for long':
    'assigned a replica, but has not stored it for a long time',
  'is to have a copy': 'assigned a replica',
  'is not there': 'unavailable',
  'comes later in the order of the pod': 'ranked lower for this pod than the assigned hosts',
  'is not trusted enough to hold it': 'trust level too low',
  'is given up': 'was declared dead',
  'has still to erase its own copy': 'has not erased its own replica yet',
  // Rejected candidates and messages.
  'cluster out of reach': 'cluster unreachable',
  'failed too often of late': 'ejected by the circuit breaker',
  'not an answer for this node type': 'wrong node type',
  'the asking cluster has unpaid bills': 'the home cluster has unpaid bills',
  'request already crossed a border': 'already forwarded between clusters',
  'would not answer sooner': 'not faster than the home cluster',
  'of no member': 'sender is not a member',
  'of no device': 'sender is not a local device',
  'this node is no member': 'receiver is not a member',
  // Requests.
  'data of pods do not leave their cluster': 'pod data may not leave its cluster',
  'the other cluster has as many requests here as its peering allows':
    'the peering’s request limit is reached',
  'the other cluster has not paid for what it was served': 'the home cluster has unpaid bills',
  'no peering is in force with whoever brings the request': 'no active peering with the sending cluster',
  'the request has crossed another border before, or come in a circle':
    'the request was already forwarded between clusters',
  'the request may not be brought to this region': 'the request may not enter this region',
  'a node that is {} is a {} for tests only': 'a $2 with trust level $1 handles only test requests',
  'the request has been here, by another way': 'this request already arrived over another route',
  'a request is brought by whoever it is of': 'a request must be sent by its author',
  'this node holds as many requests as it may': 'this node has too many open requests',
  'who was to take the agent on is silent': 'the agent’s compute node timed out',
  'others that are more protected take all there is': 'higher-priority requests use all capacity',
  'nobody in reach offers {} now': 'no reachable node can serve $1 now',
  'the request was dropped because its asker had stopped waiting':
    'the request was dropped because its caller had stopped waiting',
  'the job was dropped because its asker had stopped waiting':
    'the job was dropped because its caller had stopped waiting',
  'the queue is full, and others are more protected': 'the queue is full of higher-priority requests',
  'no time is left': 'the deadline has passed',
  'the request may not be computed on in this region': 'the request may not run in this region',
  '{} is not for a node that is {}': 'trust level $2 is too low for this request ($1)',
  'a peer serves the public at a limited rate': 'the rate limit for nodes with trust level peer is reached',
  'the trust of the node has fallen while it waited':
    'the node’s trust level fell while the request was queued',
  'no pod host confirms that the consent still holds':
    'no pod host confirmed that the consent is still valid',
  listening: 'the index node is still warming up',
  'the asker has not announced itself here yet': 'the caller is not registered with this index node yet',
  'the asker is trusted with tests only': 'the caller’s trust level allows only test requests',
  'no request holds for so long': 'the request’s deadline is too far away',
  'who has no account shares some requests a day with others, and they are used up':
    'the daily quota for users without an account is used up',
  // Agents and consent.
  'it was to be begun earlier': 'the agent’s start deadline has passed',
  'it may not be at work in this region': 'the agent may not run in this region',
  'its first step is given nothing': 'the agent’s first step has no prompt',
  'there are as many agents here as there may be': 'this node has reached its agent limit',
  'the owner of a pod that it touches was asked about other places':
    'a pod owner’s consent does not cover this region',
  'the owner of a pod that it touches was not asked': 'a pod’s owner was not asked for consent',
  'the first lock is shut': 'the first consent check (understanding) failed',
  'the second lock is shut': 'the second consent check (authorisation) failed',
  'the owner was not asked': 'the owner was not asked for consent',
  'it was used as often as was authorised': 'the consent’s use limit is reached',
  'somebody else was to use it': 'the consent is for another user',
  'the owner was asked about another {}': 'the consent covers a different $1',
  'the owner was asked about something else': 'the consent covers a different operation',
  'the owner was asked about other places': 'the consent does not cover this region',
  'the time that the owner was told of is over': 'the consent proposal has expired',
  'something else has been proposed since': 'a newer consent proposal replaces this one',
  'the owner has withdrawn it': 'the owner has withdrawn consent',
  'the owner has withdrawn all that was authorised': 'the owner has withdrawn all consent',
  'the owner has not said to have understood it': 'the owner has not confirmed understanding the proposal',
  'the owner has not authorised it': 'the owner has not authorised this use',
  'it was authorised in another way': 'the authorisation mode does not match',
  'what was authorised has run out': 'the consent has expired',
  'the consent has run out': 'the consent has expired',
  'the consent is of another owner': 'the consent was given by another owner',
  'it is beyond what the owner has allowed beforehand': 'the owner’s advance consent does not cover this use',
  'the owner has not signed the pattern': 'the owner has not signed the advance consent',
  'what was allowed beforehand has run out': 'the advance consent has expired',
  'a pattern is standing, delegated, or for emergencies':
    'advance consent must be standing, delegated or for emergencies',
  'whoever is to decide in emergencies has not said to have understood it':
    'the emergency delegate has not confirmed understanding the proposal',
  'whoever may authorise it has not': 'the delegate has not authorised this use',
  'an emergency does not last so long': 'the emergency authorisation lasts too long',
  'the emergency is yet to come': 'the emergency authorisation starts in the future',
  'as much is proposed as may be at once': 'the pod has too many open consent proposals',
  'the proposer has as much open as may be at once': 'the proposer has too many open consent proposals',
  'as many patterns hold as may at once': 'the pod has too many advance consents',
  'so much was withdrawn one by one that all has to be withdrawn at once':
    'too many single withdrawals; withdraw all consent instead',
  'not all of it is signed by whom it is of': 'a consent document has an invalid signature',
  'only the owner of a pod says this of it': 'only the pod’s owner may do this',
  'nothing is authorised for more than a year': 'consent can last at most a year',
  'somebody speaks at a lock to whom the owner has not delegated it':
    'the signer is neither the owner nor a delegate',
  'it is brought by somebody who has not said anything of it': 'the sender signed no part of the consent',
  // Pods.
  'it was to be {} earlier': 'the signed request has expired',
  'nothing is known of the pod here': 'this host does not know the pod',
  'there is no copy of the pod here, nor receipts of its uses':
    'this host has no replica and no access log of the pod',
  'there is no copy of the pod here, so nobody can tell whether it is sealed':
    'this host has no replica, so it cannot check that the pod is encrypted',
  'there is no copy of the pod here': 'this host has no replica',
  'the gateway in {} may not open the pod': 'the gateway in $1 may not decrypt the pod',
  'its keys are being looked after': 'the host is loading or erasing keys',
  'as many keys as it can give are asked for': 'the host has too many open key requests',
  'the gateway lies where the policy of the pod allows nothing':
    'the pod’s policy does not allow the gateway’s region',
  'whoever is given it lies where the policy of the pod allows nothing':
    'the pod’s policy does not allow the reader’s region',
  'this host cannot be sure of what the owner has said just now':
    'this host cannot confirm that it has the owner’s latest policy and consent',
  'what its receipt names has been written over meanwhile: ask for it anew':
    'the pod changed during the read; send a new request',
  'the owner has to look at the log first: it holds as many uses of yours as it may':
    'your share of the access log is full until the owner collects it',
  'so many uses are counted of the pod already that one of them has to run out first':
    'the pod has too many consents with a use limit; one must expire first',
  'the share of the uses that this host may give is spent': 'this host’s share of the use limit is spent',
  'no pod host answers that may be its primary': 'no host that can be the pod’s primary responds',
  'no pod host of this cluster lies where its policy wants its primary':
    'no pod host of this cluster is in the required region',
  'no pod host of this cluster lies where the policy allows it':
    'no pod host of this cluster is in an allowed region',
  'of {} pod hosts where its policy wants its primary none is verified':
    'no pod host in the required region has trust level verified',
  'of {} pod hosts where its policy wants its primary none that is verified can seal it':
    'no verified pod host in the required region supports encryption',
  'of {} pod hosts where its policy wants its primary none that is verified stays':
    'all verified pod hosts in the required region are leaving',
  'not every pod host of this cluster has said yet where it lies':
    'some pod hosts have not reported their region yet',
  'as many requests about pods as it can take are open': 'the gateway has too many open pod requests',
  'as many requests as it can take are open': 'the pod host has too many open requests',
  'contents are sealed by the gateway: bring it as it is': 'send plaintext, because the gateway encrypts it',
  'there is no key to what a host gave': 'the key to decrypt the pod is missing',
  'what a host gave does not open what it is for': 'the host’s key does not decrypt the pod',
  'the disk of its host is full: what is there can be read, and writes are refused until there is room':
    'the pod host’s disk is full, so it allows only reads',
  'the disk of its host fails': 'the pod host’s disk failed',
  'its policy asks for encryption, which this host does not declare':
    'the policy requires encryption, which this host does not support',
  'its policy wants the primary in another region':
    'the policy requires the primary host to be in another region',
  'a host of level {} may not be the primary of a pod': (_, level) =>
    `a host with trust level ${levelOf(level)} cannot be a primary`,
  'its policy wants two copies in {}, and one host is there that may have its key':
    'the policy requires two replicas in $1, but only one host there may hold the key',
  'its policy wants two copies in {}, and one host is there':
    'the policy requires two replicas in $1, but only one host there is available',
  'it has just started': 'the pod host is still starting',
  'no second holder has confirmed': 'no second host has confirmed the write',
  'the policy asks for sealed contents, and this one is not': 'the policy requires encrypted content',
  'this host has not the key that it is sealed with': 'this host lacks the encryption key',
  'the pod has open contents: read them, and write what is to follow them':
    'the pod has plaintext versions; read and overwrite them',
  'the pod has open contents: write what is to follow them under this policy first, which seals it':
    'the pod has plaintext versions; overwrite them under this policy first, which encrypts the pod',
  'a pod may have {}, with what a legal hold keeps of it':
    'a pod may have $1, including the versions under legal hold',
  'there is no room for so many bytes': 'the pod host’s storage is full',
  'there is no room for another pod': 'the pod host has reached its pod limit',
  'read them, and write what is to follow them': 'read and overwrite them',
  'too many hosts have taken writes of the pod': 'too many different hosts have accepted writes to the pod',
  'a pod is deleted by its owner': 'only the owner can delete a pod',
  'a pod is written by its owner': 'only the owner can write a pod',
  'the policy of a pod is set by its owner': 'only the owner can set a pod’s policy',
  'a legal hold keeps the pod: nothing is deleted while it holds':
    'the pod is under a legal hold, so it cannot be deleted',
  'a legal hold keeps open contents of the pod: it cannot be sealed while the hold lasts':
    'plaintext versions are under a legal hold, so the pod cannot be encrypted',
  'version {} of the policy is known: a new one has a higher number':
    'the policy already has version $1; a new policy needs a higher version',
  'a newer policy of the pod is known: write under that one':
    'the pod has a newer policy; write with that policy',
  'this host is not to hold the pod then, so others know whether it is sealed':
    'the new policy excludes this host, so it cannot check that the pod is encrypted',
  'the data are sealed, and what an agent makes of them lies open on a disk':
    'an agent may not store plaintext results of encrypted data',
  'a retention of 0 days keeps nothing: name 1 day or more, or none':
    'the retention must be at least 1 day, or unlimited',
  'data may cross borders and no region is allowed: name where they may be':
    'cross-border storage needs at least one allowed region',
  'data must be in {}, and no allowed region has to do with it':
    'data must be in $1, but no allowed region overlaps it',
  'data may not leave {}, and no allowed region has to do with it':
    'data may not leave $1, but no allowed region overlaps it',
  // Models.
  'only whoever runs this node tells it what models to have':
    'only the node’s operator can deploy or remove models',
  '{} has been ordered again meanwhile': '$1 was deployed again in the meantime',
  'too many orders wait here': 'this node has too many pending model commands',
  'this is no compute node': 'this is not a compute node',
  '{} may not be in {}': '$1 is not allowed in $2',
  '{} has been withdrawn, or has not proven itself': '$1 was withdrawn or failed its canary trial',
  'the new version of {} has not proven itself, and was rolled back':
    'the new version of $1 failed its canary trial and was rolled back',
  '{} does not fit on the disk beside what is there': 'the disk has too little free space for $1',
  'it stays': 'the model was not removed',
  '{} is promised a copy of {}, and nobody else there keeps one':
    'this node has the last copy of $2 that $1 must keep',
  'a model and its chunks have a size': 'a model and its chunks must not be empty',
  'it has as many lists as its chunks fill': 'the number of chunk lists does not match the model’s size',
  'it may be nowhere: name the regions where copies may be': 'no region is allowed; list at least one',
  'only the publisher of a version puts it on a disk': 'only a version’s publisher can upload it',
  'nobody publishes models here under this name, or the entry is not sound':
    'the publisher is unknown, or the registry entry is invalid',
  'there is no room for it among the models of this node': 'this node’s model storage is full',
  'too much is being put here': 'this node has too many concurrent uploads',
  'the disk has not kept it': 'the disk write failed',
  // Membership and trust.
  'only whoever runs this node tells it to {}': 'only the node’s operator can make it $1',
  'the certificate has run out': 'the admission certificate has expired',
  'its admission has run out': 'the node’s admission certificate has expired',
  'the certificate does not hold yet': 'the certificate is not valid yet',
  'the {} is of another {}': 'the $1 belongs to another $2',
  '{} of the {} signatures of operators that are needed': 'it has $1 of the $2 required operator signatures',
  'nobody whom the node knows lets it in': 'no contact accepted the join request',
  'this node is no member itself': 'the sponsor is not a member itself',
  'too many others apply': 'the sponsor has too many open applications',
  'not reached at the address that it gives': 'the node is unreachable at its advertised address',
  'no address to be reached at': 'the node advertises no address',
  'no such ticket: it has run out, or is of another node':
    'the ticket has expired or belongs to another node',
  'the signature is not this operator’s, or not of this ticket':
    'the signature does not match the operator and the ticket',
  'the manifest is not signed by it': 'the node has not signed its manifest',
  'only members of the cluster ask this': 'only cluster members may send this message',
  'a cluster must lie in a region': 'a cluster must have a region',
  'an attestor grants it level {}': (_, level) => `an attestor grants it trust level ${levelOf(level)}`,
  '{} of {} vouches for level {}': (_, has, needs, level) =>
    `it has ${has} of the ${needs} vouches needed for ${levelOf(level)}`,
  'its vouchers belong to {} of {} organisations':
    'its vouches come from $1 of the $2 required organisations',
  'observed for {} of {} µs': (_, has, needs) =>
    `observed for ${formatSpan(Number(has))} of the required ${formatSpan(Number(needs))}`,
  'up for {} of {} ppm of the time': (_, has, needs) =>
    `its uptime is ${Number(has) / 10_000} %, and ${Number(needs) / 10_000} % is required`,
  // Billing.
  'a tariff leaves at least {} requests a day free': 'a tariff must include at least $1 free requests a day',
  'more would be set aside than comes in': 'the reserved shares exceed 100 % of income',
  'the cluster counts in {}': 'the cluster’s currency is $1',
  'another is in force from then on, or later': 'another tariff starts at or after that time',
  '{} requests a day have been free, and stay so': 'the lifeline cannot fall below $1 free requests a day',
  'after {} tokens a thousand can cost {} at most': 'after $1 tokens, a thousand tokens can cost at most $2',
  'it should have been announced before': 'the tariff’s notice period is too short',
  'others wait for the disk: try again': 'the disk queue is full; retry later',
  'the disk of the node does not take it': 'the disk write failed',
  'a document states one thing': 'a document must contain exactly one entry',
  'it is of another cluster': 'the document belongs to another cluster',
  'no device has an account': 'the subscriber is not a valid user',
  'a rebate goes to a subscriber, and nothing else does':
    'a rebate must name a subscriber, and other spending must not',
  'what is spent on {} stays in the region': 'spending on $1 is allowed only if it stays in the region',
  'the sum would be more than can be counted exactly': 'the total would overflow',
  'nobody owes anything by that statement': 'that statement has no amount to pay',
  '{} micros are owed by that statement, and not {}':
    'that statement is for $1 millionths of the currency, not $2',
  '{} micros have come in already, and not {}':
    '$1 millionths of the currency are already recorded as paid, which is more than $2',
  'only an operator of the cluster that was owed the money can say that it has it':
    'only an operator of the creditor can confirm a payment',
  'this node is no bridge': 'this node is not a bridge',
  // Governance.
  'this is declared by itself': 'this change needs a proposal of its own',
  'this is decided on by itself': 'this change needs a proposal of its own',
  'its node does not say so': 'only the cluster’s own node can declare it ready',
  'that is known': 'this is already recorded',
  'it is known': 'this is already recorded',
  'it does not object': 'there is no objection to withdraw',
  'it has objected before': 'the author has already objected once',
  'another program, maker and operator are needed':
    'each implementation needs a different program, maintainer and operator',
  'its maker has not signed that': 'the maintainer has not signed the implementation',
  'there are enough of its kind': 'there are too many documents of this kind',
  'it is not signed by whom it names, or that one has no say':
    'the signature is invalid, or the signer is not authorised',
  'it has been counted': 'the proposal is already decided',
  'there is no such proposal, or it was long ago': 'the proposal is unknown or too old',
  'it says nothing': 'the comment is empty',
  'it is for another chain of decisions': 'the document belongs to another decision log',
  'a later one counts': 'a newer appointment replaces this one',
  'entries before it are missing': 'earlier entries of the decision log are missing',
  'it is of another height': 'the document is for another position in the decision log',
  'what it is about is not known here, or has been decided': 'the proposal is unknown or already decided',
  'what the region has decided is not known here yet': 'this node has not received the region’s decision yet',
  'each operator must have a node of its own that counts for it': 'each operator needs a separate validator',
  '{} and the node that counts for it are needed': '$1 and a validator are required',
  'whoever is elected and the node that counts for it are needed':
    'the elected operator and a validator are required',
  'that node counts for another operator': 'that node is another operator’s validator',
  'it is no operator': 'the key does not belong to an operator',
  'it is no operator of the region': 'the candidate is not an operator in the region',
  'whoever runs it has {} seats already': 'the operator’s organisation already has $1 seats',
  '1 … {} operators can admit a node': 'the admission threshold must be between 1 and $1',
  '{} is {} … {}': '$1 must be between $2 and $3',
  'the track {} is changed by itself or by {}':
    'only a proposal on the track $1 or $2 can change the track $1',
  'a track has no {} of {}': '$2 is not a valid $1 for a track',
  'a parameter and its end are needed, as retries.most':
    'expected a parameter and a bound, e.g. retries.most',
  'a name of the protocol is needed, as overflow':
    'expected the name of a protocol capability, e.g. overflow',
  'the protocol can do that already': 'the capability is already in the protocol',
  'the node that speaks for the cluster is needed': 'the node that represents the cluster is required',
  'that node speaks for a cluster already': 'that node already represents a cluster',
  'nobody decides about': 'unknown governance scope',
  'a ballot of the track {} must last for a while':
    'the voting period of the track $1 must be longer than zero',
  'with these shares one more yes could fail a proposal on the track {}':
    'with these thresholds, one more yes vote could make a proposal fail on the track $1',
};

/** Texts that the core no longer produces, but that runs recorded by release 0.1.0 contain. */
export const RELEASED_WORDINGS: Readonly<Record<string, Wording>> = {
  'it answers no probe, nor those of others': 'direct and indirect probes timed out',
  'suspected for {} ms, and not heard': 'suspected for $1 ms without a refutation',
  'others are to hold it in its place, and have it': 'the replica moved to another host',
  'the time that its owner lets it be kept is over': 'its retention period ended',
  'this host leaves the cluster, and others have it':
    'this host is leaving the cluster and has handed it over',
  'this host lies in {}': 'this host is in $1',
  'in {}, its durable copies in {}': 'in $1, durable replicas in $2',
  'in {}, sealed': 'in $1, encrypted',
  '{} of {} pod hosts that there ever were have not confirmed':
    '$1 of $2 current and former pod hosts have not confirmed',
};
