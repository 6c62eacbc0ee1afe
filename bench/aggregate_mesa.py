"""The model of examples/two-tariffs/blocks.yaml in Mesa, as a peer for `bench aggregate`.

Reads a resolved scenario from standard input, runs it with the seed given as an argument, and prints the CPU time and
the metrics as JSON. docs/guides/aggregate.md gives the equations. Only the features that this example uses are
implemented: one group of users and one kind of node per cluster, crashes, and honest votes on a price rise.
"""

import json
import math
import platform
import sys
import time
from collections import Counter
from typing import NamedTuple

import mesa
import numpy as np

M = 1_000_000
LIFELINE, PAID, ARREARS = range(3)
LEVELS = 64
CENT = 0.01


def log_logistic(count, gini):
    """Returns ascending quantiles with a mean of 1 and the given Gini coefficient."""
    ranks = np.arange(count)
    odds = (ranks + 0.5) / (count - ranks - 0.5)
    exponent = 0
    for step in 2.0 ** np.arange(3, -11, -1):
        values = odds ** (exponent + step)
        if ((2 * ranks + 1 - count) * values).sum() / (count * values.sum()) <= gini:
            exponent += step
    return odds**exponent / (odds**exponent).mean()


def mean_capped(mean, cap):
    """Returns E[min(X, cap)] for a Poisson variable X."""
    probability = math.exp(-mean)
    beyond, total = 1 - probability, 0
    for k in range(1, cap + 1):
        total += beyond
        probability *= mean / k
        beyond -= probability
    return total


def answered_share(slots, queue, times, deadline, load):
    """Returns the share that an M/M/c/K queue answers in time. Times are multiples of the mean service time."""
    probability, total, answered, wait = 1, 0, 0, 0
    for present in range(slots + queue):
        left = max(0, deadline - wait)
        held = 1 if left >= times[-1] else float(np.minimum(times, left).mean())
        total += probability
        answered += probability * int(times.searchsorted(left, "right")) / len(times)
        probability *= load * slots * held / min(slots, present + 1)
        if present + 1 >= slots:
            wait += held / slots
    return answered / (total + probability)


class Tariff(NamedTuple):
    first_month: int
    fixed: float
    blocks: list  # The number of requests in each block, and the price per request.

    def bill(self, requests):
        total = self.fixed
        for size, price in self.blocks:
            if requests <= size:
                return total + requests * price
            total += size * price
            requests -= size

    def scaled(self, factor, first_month):
        return Tariff(first_month, self.fixed * factor, [(size, price * factor) for size, price in self.blocks])


class Subscriber(mesa.Agent):
    def __init__(self, model, cluster, income, quintile, level):
        super().__init__(model)
        people = cluster.economy["people"]
        self.cluster = cluster
        self.income = income
        self.quintile = quintile
        self.level = level
        self.worth = income * people["worthMicros"] / people["incomeMicros"]
        self.budget = income * people["spendsPpm"] / M
        self.subscribed = True
        self.debt = 0.0
        self.usual_bill = None
        self.priority = PAID
        self.wanted = self.lifeline = self.others = self.value = 0.0
        self.total_income = self.total_wanted = self.total_answered = self.total_paid = 0.0

    def demand(self, tariff, wanted):
        """Returns the number and the value of the requests beyond the lifeline."""
        worth, budget = self.worth, self.budget - tariff.fixed
        requests = value = 0.0
        for size, price in tariff.blocks:
            share = math.exp(-price / worth)
            sent = min(wanted * share, size, budget / price) if budget > 0 else 0.0
            requests += sent
            value += sent * (price + worth)
            if sent < size:
                break
            wanted -= sent / share
            budget -= sent * price
        return requests, value

    def plan(self):
        cluster = self.cluster
        self.wanted, self.lifeline = cluster.appetites[self.level]
        self.others, self.value = self.demand(cluster.tariff, self.wanted - self.lifeline)
        if self.subscribed:
            cluster.sent[LIFELINE] += self.lifeline
            cluster.sent[self.priority] += self.others

    def forecast(self, tariff):
        wanted, lifeline = self.cluster.appetites[self.level]
        return tariff.bill(self.demand(tariff, wanted - lifeline)[0]) if self.subscribed else 0.0

    def settle(self):
        cluster = self.cluster
        month, churn = cluster.month, self.model.churn
        share = cluster.shares[self.priority]
        free, others = self.lifeline * cluster.shares[LIFELINE], self.others * share
        sent, answered = self.lifeline + self.others, free + others
        bill = cluster.tariff.bill(others)
        surplus = free * self.worth + self.value * share - bill
        failed = 1 - answered / sent

        owed = self.debt + bill if self.subscribed else self.debt
        paid = min(owed, self.budget)
        self.debt = owed - paid
        self.priority = ARREARS if self.debt >= CENT else PAID
        self.total_paid += paid
        month.revenue += paid

        usual = bill if self.usual_bill is None else self.usual_bill
        self.usual_bill = usual + (bill - usual) / 6
        if self.subscribed:
            month.subscribers += 1
            month.answered += answered
            month.surplus += surplus
            month.charged += bill
            self.total_income += self.income
            self.total_wanted += self.wanted
            self.total_answered += answered
            chance = churn["base"] + churn["failure"] * failed
            if bill > usual:
                chance += churn["price"] * min(1, bill / usual - 1)
            if surplus < 0:
                chance += churn["loss"]
            if self.random.random() < chance:
                self.subscribed = False
                month.left += 1
        elif surplus > 0 and self.random.random() < churn["returning"] * (1 - failed):
            self.subscribed = True


class Operator(mesa.Agent):
    def vote(self, appeal):
        return appeal + self.random.gauss(0, 1) > 0


class Month:
    """One month of one cluster."""

    def __init__(self):
        self.subscribers = self.left = self.bought = 0
        self.sent = self.answered = self.surplus = self.load = 0.0
        self.charged = self.revenue = self.from_others = self.spent = self.levy = 0.0


class Cluster:
    def __init__(self, model, spec):
        scenario = model.scenario_spec
        self.model = model
        self.economy = spec["economy"]
        self.terms = self.economy["tariffs"][0]
        (self.proposal,) = spec["governance"]["proposals"]
        (self.track,) = (one for one in spec["governance"]["tracks"] if one["name"] == self.proposal["track"])
        (self.users,) = (one for one in scenario["workloads"] if one["cluster"] == spec["name"])
        self.listed = [one for one in scenario["nodes"] if one["cluster"] == spec["name"] and one["compute"]]
        names = {node["name"] for node in self.listed}
        self.crashes = [(f["atUs"], f["untilUs"], len(names & set(f["nodes"]))) for f in scenario["faults"]]
        self.deliveries = []
        self.cash = self.reserve = self.levy_fund = 0.0
        self.months = []
        self.next_proposal_us = self.proposal["atUs"]
        self.closes_us = math.inf

        tokens = self.measure_requests(*scenario["models"])
        ends = [0] + [block["upToTokens"] for block in self.terms["blocks"]]
        prices = [block["microsPerThousand"] * tokens / 1000 / M for block in self.terms["blocks"]]
        blocks = list(zip((np.diff(ends) / tokens).tolist(), prices))
        self.tariffs = [Tariff(0, self.terms["fixedMicros"] / M, blocks)]

        count, people = self.users["users"], self.economy["people"]
        ranks = model.rng.permutation(count)
        incomes = log_logistic(count, people["inequalityPpm"] / M)[ranks] * people["incomeMicros"] / M
        levels = (LEVELS * (model.rng.permutation(count) + 0.5) / count).astype(int)
        weights = log_logistic(LEVELS, model.settings["spreadPpm"] / M)
        self.weights = (weights / weights[levels].sum()).tolist()
        self.subscribers = Subscriber.create_agents(
            model, count, self, incomes.tolist(), (5 * ranks // count).tolist(), levels.tolist()
        )
        self.operators = Operator.create_agents(model, spec["operators"]["count"])

    def measure_requests(self, llm):
        """Sets the distribution of service times, and returns the mean number of tokens of a request."""
        tables = [np.array(self.users[key]) for key in ("contextTokens", "generatedTokens")]
        means = [float((table[1:] + table[:-1]).mean() / 2) for table in tables]
        points = (np.arange(24) + 0.5) / 24
        read, written = (np.floor(np.interp(points, np.linspace(0, 1, len(table)), table)) for table in tables)
        reads, writes = llm["readTokensPerSecond"], llm["writeTokensPerSecond"]
        times = np.add.outer(read / reads, written / writes).ravel()
        self.times = np.sort(times / times.mean())
        self.service_us = M * (means[0] / reads + means[1] / writes)
        return sum(means)

    def begin_month(self):
        model, settings = self.model, self.model.settings
        requests = model.month_us / self.users["meanGapUs"] * (1 + settings["growthPpm"] / M) ** (model.month / 12)
        days, cap = model.month_us / settings["dayUs"], self.terms["lifelineRequests"]
        wanted = [requests * weight for weight in self.weights]
        self.appetites = [(one, min(one, days * mean_capped(one / days, cap))) for one in wanted]
        self.govern()
        self.tariff = next(one for one in reversed(self.tariffs) if one.first_month <= model.month)
        self.nodes = len(self.listed) + sum(month <= model.month for month in self.deliveries)
        self.sent = [0.0, 0.0, 0.0]
        self.month = Month()
        self.months.append(self.month)

    def govern(self):
        """Proposes a price rise after a deficit, and counts the votes when the ballot closes."""
        model, proposal, track = self.model, self.proposal, self.track
        if self.months and self.next_proposal_us < model.end_us:
            last = self.months[-1]
            if (last.revenue + last.from_others) * M < proposal["when"]["coveredBelowPpm"] * last.spent:
                at_us = max(model.now_us, self.next_proposal_us)
                self.next_proposal_us = at_us + proposal["everyUs"]
                self.closes_us = at_us + track["discussionUs"] + track["ballotUs"]
        if self.closes_us >= model.end_us:
            return
        start_us = self.closes_us + track["timelockUs"] + model.scenario_spec["parameters"]["tariffNoticeUs"]
        self.closes_us = math.inf
        first_month = max(model.month + 1, round(start_us / model.month_us))
        proposed = self.tariffs[-1].scaled(proposal["changes"][0]["value"] / M, first_month)
        before, after = (sum(self.subscribers.map("forecast", one)) for one in (self.tariffs[-1], proposed))
        change = (after / before - 1) * (1 - self.terms["levyPpm"] / M)
        yes = sum(self.operators.map("vote", proposal["appeal"] + max(-1, min(1, change / 0.1)) * self.need()))
        passed = yes * M >= len(self.operators) * track["passPpm"]
        model.votes.append(passed)
        if passed:
            self.tariffs.append(proposed)

    def need(self):
        """Returns the support for more revenue that the recent months have caused."""
        weights = self.model.settings["opinion"]["parameters"]
        recent = self.months[-weights["memory"] :]
        total = totals_of(recent)
        failed = 1 - total["answered"] / total["sent"]
        deficit = max(0, 1 - (total["revenue"] + total["from_others"]) / total["spent"])
        churn = total["left"] / max(month.subscribers for month in recent)
        return weights["failure"] * failed + weights["deficit"] * deficit - weights["churn"] * churn

    def serve(self):
        """Computes each priority's answered share, for each period between the starts and ends of crashes."""
        model, node = self.model, self.listed[-1]
        work = [sent * self.service_us / model.month_us for sent in self.sent]
        deadline = self.users["deadlineUs"] / self.service_us
        changes = {us for crash in self.crashes for us in crash[:2] if model.now_us < us < model.end_us}
        edges = [model.now_us, *sorted(changes), model.end_us]
        self.shares = [0.0, 0.0, 0.0]
        for start, end in zip(edges, edges[1:]):
            up = self.nodes - sum(down for at, until, down in self.crashes if at <= start < until)
            slots, queue = up * node["slots"], up * node["queueLimit"]
            load = higher = 0
            for priority, offered in enumerate(work):
                own = max(1e-6, offered / slots)
                load += own
                throughput = load * answered_share(slots, queue, self.times, deadline, load)
                self.shares[priority] += (end - start) / model.month_us * max(0, min(1, (throughput - higher) / own))
                higher = throughput
        self.month.sent = sum(self.sent)
        self.month.load = sum(work) / (self.nodes * node["slots"])

    def spend(self):
        month, terms = self.month, self.terms
        (operations,) = self.economy["spending"]
        levy = month.levy = month.revenue * terms["levyPpm"] / M
        upkeep = self.model.settings["hardware"]["upkeepMicros"] * self.nodes
        month.spent = levy + (month.revenue * terms["jobsPpm"] + operations["micros"] + upkeep) / M
        self.cash += month.revenue - month.spent
        self.reserve += month.charged * terms["renewalPpm"] / M
        self.levy_fund += levy

    def share_levy(self):
        needy = [other for other in self.model.clusters if other is not self and other.cash < 0]
        covered = min(1, self.levy_fund / -sum(other.cash for other in needy)) if needy else 0
        for other in needy:
            amount = -other.cash * covered
            self.levy_fund -= amount
            other.cash += amount
            other.month.from_others += amount

    def invest(self):
        model, month, hardware = self.model, self.month, self.model.settings["hardware"]
        price = hardware["priceMicros"] / M
        needed = math.ceil(self.nodes * month.load / model.settings["investment"]["parameters"]["target"])
        missing = needed - len(self.listed) - len(self.deliveries)
        month.bought = max(0, min(missing, math.floor(min(self.cash, self.reserve) / price)))
        self.deliveries += [model.month + 1 + math.ceil(hardware["deliveryUs"] / model.month_us)] * month.bought
        month.spent += month.bought * price
        self.cash -= month.bought * price
        self.reserve -= month.bought * price


def totals_of(months):
    total = Counter()
    for month in months:
        total.update(vars(month))
    return total


class Federation(mesa.Model):
    def __init__(self, scenario_spec, seed):
        super().__init__(rng=seed)
        self.scenario_spec = scenario_spec
        self.settings = scenario_spec["aggregate"]
        self.churn = self.settings["churn"]["parameters"]
        self.month_us = self.settings["monthUs"]
        self.month = 0
        self.votes = []
        self.clusters = [Cluster(self, spec) for spec in scenario_spec["clusters"]]

    def step(self):
        self.now_us, self.end_us = self.month * self.month_us, (self.month + 1) * self.month_us
        for cluster in self.clusters:
            cluster.begin_month()
            cluster.subscribers.do("plan")
            cluster.serve()
            cluster.subscribers.do("settle")
            cluster.spend()
        for cluster in self.clusters:
            cluster.share_levy()
        for cluster in self.clusters:
            cluster.invest()
        self.month += 1

    def metrics(self):
        total = totals_of(month for cluster in self.clusters for month in cluster.months)
        everyone = self.agents_by_type[Subscriber]
        quintiles = everyone.groupby("quintile").groups

        def percent(agents, part, whole):
            return 100 * agents.agg(part, sum) / agents.agg(whole, sum)

        return {
            "answered, %": 100 * total["answered"] / total["sent"],
            "served, %": percent(everyone, "total_answered", "total_wanted"),
            "poorest served, %": percent(quintiles[0], "total_answered", "total_wanted"),
            "richest served, %": percent(quintiles[4], "total_answered", "total_wanted"),
            "monthly churn, %": 100 * total["left"] / total["subscribers"],
            "subscribed at the end, %": 100 * everyone.agg("subscribed", sum) / len(everyone),
            "consumer surplus, EUR": total["surplus"] / len(everyone) / self.month,
            "monthly bill, EUR": total["charged"] / total["subscribers"],
            "poorest pay, % of income": percent(quintiles[0], "total_paid", "total_income"),
            "costs covered, %": 100 * total["revenue"] / (total["spent"] - total["levy"]),
            "nodes bought": total["bought"],
            "proposals voted on": len(self.votes),
            "passed, %": 100 * sum(self.votes) / len(self.votes),
        }


def main():
    scenario = json.load(sys.stdin)
    start = time.process_time()
    model = Federation(scenario, int(sys.argv[1]))
    for _ in range(scenario["aggregate"]["months"]):
        model.step()
    metrics = model.metrics()
    seconds = time.process_time() - start
    version = f"Mesa {mesa.__version__}, Python {platform.python_version()}"
    json.dump({"version": version, "seconds": seconds, "metrics": metrics}, sys.stdout)


if __name__ == "__main__":
    main()
