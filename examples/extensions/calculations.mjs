import { countTransferableVote, monthlyBill, tallyVotes } from 'watershed';

console.log(tallyVotes({ yes: 4, no: 2, electorate: 12 }, { quorum: 0.5, passes: 2 / 3 })); // passed

const ballots = [
  { ranking: ['ann', 'bo'], votes: 7 },
  { ranking: ['cy'], votes: 3 },
  { ranking: ['bo'], votes: 2 },
];
console.log(countTransferableVote({ candidates: ['ann', 'bo', 'cy'], seats: 2, ballots }).elected.join()); // ann,bo

const blocks = [{ upToTokens: 100_000, microsPerThousand: 1_000 }, { microsPerThousand: 3_000 }];
console.log(monthlyBill({ fixedMicros: 500_000, blocks }, 150_000)); // 750000
