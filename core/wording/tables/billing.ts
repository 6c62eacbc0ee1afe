/** The wording of reasons about API keys, tariffs, the ledger and settlement. */
export const BILLING = {
  'keys-need-swim': 'API keys need a gateway with the swim detector',
  'no-account': 'you have no account; ask an operator to open one',
  'key-in-future': "the key is dated after the gateway's time; check the clocks",
  'key-expired': 'the key has expired',
  'key-too-long': 'a key can last at most 366 days',
  'key-predates-data':
    "the key is older than the gateway's data, which is new or restored; check the clocks and create it again",
  'account-key-limit': (limit: number) =>
    `an account can have ${limit} keys, and each counts until it expires, even if it is revoked`,
  'cluster-key-limit': (limit: number) => `the cluster has reached its limit of ${limit} keys`,
  'key-other-cluster': 'the key is for another cluster',
  'key-unsigned': 'the key is not signed by its owner',
  'revocation-unsigned': 'the revocation is not signed by the owner of the key',
  'key-incomplete': 'a key needs a region, a trust level and a rate',
  'voucher-pending': 'the gateway has not stored the account yet; try again with the same key',
  'voucher-used': 'this invitation has already been used; ask an operator for a new one',
  'voucher-expired': 'this invitation has expired; ask an operator for a new one',
  'voucher-withdrawn': 'this invitation has been withdrawn; ask an operator for a new one',
  'voucher-damaged': 'this invitation is incomplete or damaged; copy the whole link',
  'voucher-other-gateway': 'this invitation is for another gateway; ask an operator for the right address',
  'voucher-signer':
    'the signer of this invitation is not an operator in office; ask an operator for a new one',
  'voucher-predates-data':
    "this invitation is older than the gateway's data, which is new or restored; ask an operator for a new one",
  'voucher-unaccepted': "the new account's key has not signed the voucher",
  'has-account': 'this key already has an account, so the invitation was not used',
  'account-closed':
    "this key's account is closed, and only an operator can open it; the invitation was not used",
  'account-locked': (reason: string) => `an operator has locked this account: ${reason}`,
  'closed-account': 'your account is closed, so it cannot create pods or set legal holds',
  'sharing-suspended': 'the pod is blocked, or an account is locked or closed; ask the owner',
  'refund-outdated':
    'another refund or transfer from this account was entered after this one was drafted; draft it again',
  'transfer-passed-on':
    "the recipient's later refund or transfer has used this credit; reverse that first if it was not paid out, or transfer the remaining credit back",
  'notice-groundless': 'a notice needs a blocked pod, or a closed account that no later entry reopens',
  'notice-void': 'the notice is unknown, was withdrawn, or became void by an unblocking or a reopening',
  'notice-running': 'the notice period has not ended on a pod host, or a jump of its clock is unconfirmed',
  'order-unknown': 'the erasure order has not reached a pod host; retry later',
  'order-omits-lock': 'the account was locked during the notice period, and the order does not say so',
  'order-omits-hold': 'the pod is under a legal hold, and the order does not override it',
  'pod-not-ordered': 'the notice or the order does not cover this pod',
  'erase-operator-only': 'only an operator in office may request an erasure, and only at a pod host',
  'erasure-unconfirmed':
    'no majority of pod hosts has agreed to the erasure yet; check that they are running',
  'lifeline-too-small': (lifelineRequests: number) =>
    `a tariff must include at least ${lifelineRequests} free requests a day`,
  'tariff-block-order': 'each block must end later than the one before, and cost no less',
  'reserves-exceed-income': 'the reserved shares exceed 100 % of income',
  'other-currency': (currency: string) => `the cluster’s currency is ${currency}`,
  'later-tariff': 'another tariff starts at or after that time',
  'tariff-notice-hours': (hours: number) => `it must be announced ${hours} h before it is in force`,
  'fixed-charge-limit': (most: string) => `the fixed charge can be ${most} at most`,
  'lifeline-reduced': (lifelineRequests: number) =>
    `the lifeline cannot fall below ${lifelineRequests} free requests a day`,
  'storage-price-limit': (most: string) => `a thousand MiB-hours can cost ${most} at most`,
  'token-price-limit': (tokens: number, most: string) =>
    `after ${tokens} tokens, a thousand tokens can cost at most ${most}`,
  'disk-busy': 'the disk queue is full; retry later',
  'ledger-full': 'the ledger is full',
  'disk-write-failed': 'the disk write failed',
  'not-one-entry': 'a document must contain exactly one entry',
  'document-other-cluster': 'the document belongs to another cluster',
  'invalid-subscriber': 'the subscriber is not a valid user',
  'ends-before-start': 'it ends before it begins',
  'too-few-signers': 'too few operators have signed it',
  'tariff-not-latest': 'only the latest tariff can be reversed',
  'tariff-voted': 'operators voted for this tariff; propose a later one to replace it',
  'tariff-needs-vote': 'the cluster has adopted a charter; enter the tariff again to put it to a vote',
  'cancels-tariff': (id: string) =>
    `the charter would cancel the tariff ${id}, which was announced after the charter was drafted; draft a new charter`,
  'cancels-future-tariff': (id: string) =>
    `the charter would cancel the tariff ${id}; reverse that tariff, or draft a new charter once its notice period has begun`,
  'replaces-tariff': (id: string) =>
    `it would replace the tariff ${id}, which was entered after it was drafted; draft it again`,
  'restores-tariff': (id: string) =>
    `it builds on the tariff ${id}, which has been reversed or has not reached this node; draft it again`,
  'repeats-entry': (id: string) => `the same expense is already entered as ${id}`,
  'reverses-unknown': (id: string) => `it reverses the entry ${id}, which is not in this ledger`,
  'log-has-changed': 'the decision log has changed since it was drafted; see `watershed decisions`',
  'tariff-in-use':
    'this tariff is in force and accounts have been opened; enter a later tariff to replace it',
  'rebate-subscriber': 'a rebate must name a subscriber, and other spending must not',
  'spending-region': (name: string) => `spending on ${name} is allowed only if it stays in the region`,
  'tariff-notice': 'the tariff’s notice period is too short',
  'total-overflow': 'the total would overflow',
  'unknown-statement': 'there is no such statement',
  'creditor-only': 'only an operator of the creditor can confirm a payment',
  'operator-unsigned': 'the operator has not signed it',
  'of-payment': (reference: string) => `with the reference "${reference}"`,
  'too-many-payments': 'the account has reached its limit of payments',
  // The next five codes appear only in saved runs.
  'nothing-owed': 'that statement has no amount to pay',
  'amount-mismatch': (owed: number, micros: number) =>
    `that statement is for ${owed} millionths of the currency, not ${micros}`,
  'total-corrected': 'the total has been corrected since; check it and try again',
  'already-paid': (paid: number, micros: number) =>
    `${paid} millionths of the currency are already recorded as paid, which is more than ${micros}`,
  'of-statement': (number: number) => `of statement ${number}`,
  'not-a-bridge': 'this node is not a bridge',
  'unknown-account': 'this cluster has no such account',
  'signer-left-office': 'its signer is no longer an operator',
  overdue: 'should have been paid',
  'unpaid-bills': 'the home cluster has unpaid bills',
  'for-answers': (count: number, number: number) => `for ${count} answers of statement ${number}`,
  'deadline-too-far': 'the request’s deadline is too far away',
  'guest-quota': 'the daily quota for users without an account is used up',
  'guest-storage-full':
    'the storage that users without an account share is full; ask an operator for an account',
  micros: (micros: number) => `${micros} millionths of the currency`,
  amount: (micros: number, currency: string, purpose: string) =>
    `${micros / 1_000_000} ${currency} ${purpose}`,
};
