/** The built-in behaviours and voting rule of aggregate mode. docs/reference/aggregate.md gives their equations. */
import { NO, PASSED, YES } from '../../core/governance/documents/documents.ts';
import { countVotes } from '../../core/governance/voting/tally.ts';
import { clamp, exp, log, power, sumOf, WEIGHT_UNITS } from '../base/arithmetic.ts';
import type {
  ChurnBehaviour,
  DivestmentBehaviour,
  ExitBehaviour,
  InsolvencyBehaviour,
  InvestmentBehaviour,
  OpinionBehaviour,
  UseBehaviour,
  VotingRule,
} from '../aggregate/definitions.ts';
import type { MonthRecord, Experience } from '../aggregate/records.ts';

export const USE_BEHAVIOURS: Readonly<Record<string, UseBehaviour>> = {
  // The expected behaviour of message-level users, whose values are exponentially distributed.
  'willingness-to-pay': {
    use: ({ price, worth }) => ({ share: price === 0 ? 1 : exp(-price / worth), value: price + worth }),
  },
  // Values follow a Pareto distribution from `floor` to `ceiling` times the worth.
  'constant-elasticity': {
    parameters: { elasticity: 0.5, floor: 0.01, ceiling: 10 },
    use({ price, worth }, { parameters: { elasticity, floor, ceiling } }) {
      const least = floor * worth;
      const most = Math.max(floor, ceiling) * worth;
      if (price > most || least === 0) return { share: price === 0 ? 1 : 0, value: 0 };
      const from = Math.max(price, least);
      const rest = 1 - elasticity;
      const above = rest === 0 ? log(most / from) : (power(most / from, rest) - 1) / rest;
      return { share: power(from / least, -elasticity), value: from * (1 + above) };
    },
    // The mean surplus of a request rises with its price here. People who decided request by request would waste a
    // cheap block on requests of little value, and so gain from a higher price.
    priceFor({ share, worth }, { parameters: { elasticity, floor, ceiling } }) {
      const most = Math.max(floor, ceiling) * worth;
      return elasticity === 0 ? most : Math.min(most, floor * worth * power(share, -1 / elasticity));
    },
  },
};

export const CHURN_BEHAVIOURS: Readonly<Record<string, ChurnBehaviour>> = {
  dissatisfaction: {
    parameters: { base: 0.002, price: 0.05, failure: 0.2, loss: 0.1, returning: 0.05 },
    churn({ isSubscribed, bill, usualBill, surplus, failed }, { parameters }) {
      const { base, price, failure, loss, returning } = parameters;
      if (!isSubscribed) return surplus > 0 ? Math.min(1, returning * (1 - failed)) : 0;
      const rise = bill <= usualBill ? 0 : Math.min(1, bill / usualBill - 1);
      return Math.min(1, base + price * rise + failure * failed + (surplus < 0 ? loss : 0));
    },
  },
  none: { churn: () => 0 },
};

export const INVESTMENT_BEHAVIOURS: Readonly<Record<string, InvestmentBehaviour>> = {
  headroom: {
    parameters: { target: 0.7 },
    invest({ months, price, ordered, capacity }, { parameters: { target } }) {
      const { load, cash, reserve } = months.at(-1)!;
      if (load <= target) return 0;
      const missing = Math.ceil((capacity * load) / target - capacity) - ordered;
      return Math.max(0, Math.min(missing, Math.floor(Math.min(cash, reserve) / price)));
    },
  },
  none: { invest: () => 0 },
};

export const DIVESTMENT_BEHAVIOURS: Readonly<Record<string, DivestmentBehaviour>> = {
  'cover-deficit': {
    parameters: { target: 0.9, keep: 1 },
    sell({ months, resale, shares }, { parameters: { target, keep } }) {
      const { cash, load } = months.at(-1)!;
      let count = 0;
      let capacity = 1;
      while (count + 1 <= shares.length - keep && cash + count * resale < 0) {
        capacity -= shares[count];
        if (load > target * Math.max(0, capacity)) break;
        count++;
      }
      return count;
    },
  },
  none: { sell: () => 0 },
};

export const INSOLVENCY_BEHAVIOURS: Readonly<Record<string, InsolvencyBehaviour>> = {
  'credit-limit': {
    parameters: { months: 3, memory: 12 },
    fails({ months }, { parameters }) {
      const recent = months.slice(-Math.max(1, parameters['memory']));
      const receipts = sumOf(recent, ({ revenue, fromOthers }) => revenue + fromOthers) / recent.length;
      const { owed, cash, levyFund } = months.at(-1)!;
      return owed - cash - levyFund > parameters['months'] * receipts;
    },
  },
  none: { fails: () => false },
};

export const EXIT_BEHAVIOURS: Readonly<Record<string, ExitBehaviour>> = {
  'net-contribution': {
    parameters: { tolerance: 0.1, reliance: 1, memory: 12 },
    leaves({ months }, { parameters: { tolerance, reliance, memory } }) {
      if (months.length < memory) return false;
      const recent = months.slice(-Math.max(1, memory));
      const answered = sumOf(recent, (one) => one.answered);
      const byPeers = answered === 0 ? 0 : sumOf(recent, (one) => one.answeredElsewhere) / answered;
      return netLevyOf(recent) > tolerance + reliance * byPeers;
    },
  },
  none: { leaves: () => false },
};

/** Returns the levy paid minus the levy received, as a share of revenue from -1 to 1. Rounding makes it equal a plain rate. */
export function netLevyOf(months: readonly MonthRecord[]): number {
  const net = sumOf(months, ({ levy, levyReceived }) => levy - levyReceived);
  const revenue = sumOf(months, (one) => one.revenue);
  return net === 0 ? 0 : clamp(Math.round((1e6 * net) / revenue) / 1e6, -1, 1);
}

/** A proposal that changes revenue by this share or more gets the full shift. */
const LARGE_CHANGE = 0.1;

export const OPINION_BEHAVIOURS: Readonly<Record<string, OpinionBehaviour>> = {
  retrospective: {
    parameters: { failure: 50, deficit: 5, churn: 5, surplus: 0, levy: 0, memory: 12 },
    shift({ months, revenueChange, surplusChange, levyChange }, { parameters }) {
      const { failed, deficit, churn } = experienceOf(months.slice(-Math.max(1, parameters['memory'])));
      const need =
        parameters['failure'] * failed + parameters['deficit'] * deficit - parameters['churn'] * churn;
      const gain = parameters['surplus'] * surplusChange - parameters['levy'] * levyChange;
      return clamp(revenueChange / LARGE_CHANGE, -1, 1) * need + gain;
    },
  },
  none: { shift: () => 0 },
};

export const VOTING_RULES: Readonly<Record<string, VotingRule>> = {
  // The protocol's rule, with the thresholds of the track.
  majority: {
    ballot: ({ vote }) => (vote === 'abstain' ? [] : [vote === 'yes' ? YES : NO]),
    count({ track, electorate, ballots }) {
      const unitsOf = (weight: number): number => Math.round(weight * WEIGHT_UNITS);
      const papers = ballots.map(({ ballot, weight }) => ({
        choice: ballot as number[],
        votes: unitsOf(weight),
      }));
      const { yes, no, outcome } = countVotes(track, unitsOf(electorate), papers);
      return { yes: yes / WEIGHT_UNITS, no: no / WEIGHT_UNITS, passed: outcome === PASSED };
    },
  },
};

/** Returns the share of requests that failed, of spending that was not covered, and of subscribers who left. */
export function experienceOf(months: readonly MonthRecord[]): Experience {
  let sent = 0;
  let answered = 0;
  let spent = 0;
  let received = 0;
  let left = 0;
  let most = 0;
  for (const month of months) {
    sent += month.sent;
    answered += month.answered;
    spent += month.spent;
    received += month.revenue + month.fromOthers;
    left += month.left;
    most = Math.max(most, month.subscribers);
  }
  return {
    failed: sent === 0 ? 0 : 1 - answered / sent,
    deficit: spent <= received ? 0 : 1 - received / spent,
    churn: most === 0 ? 0 : left / most,
  };
}
