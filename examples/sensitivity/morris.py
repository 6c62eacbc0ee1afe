"""Ranks three parameters by their effect on the share of requests answered, with SALib's Morris method.

Usage: python morris.py [COMMAND...]. The command that starts Watershed defaults to `npx watershed`.
"""
import subprocess
import sys
from pathlib import Path

import pandas as pd
from SALib.analyze.morris import analyze
from SALib.sample.morris import sample

# Each name is a --set path, with the unit of its values in parentheses.
problem = {
    'num_vars': 3,
    'names': ['users.0.rate (/min)', 'faults.0.for (s)', 'parameters.retries'],
    'bounds': [[30, 90], [2, 25], [0, 3]],  # four levels from 0 to 3 are whole numbers
}
design = sample(problem, N=6, num_levels=4, seed=1)
pd.DataFrame(design, columns=problem['names']).round({'parameters.retries': 0}).to_csv('rows.csv', index=False)

watershed = sys.argv[1:] or ['npx', 'watershed']
scenario = str(Path(__file__).with_name('service.yaml'))
options = ['--design', 'rows.csv', '--seeds', '1..2', '--metrics', 'answered, %', '--out', 'morris']
subprocess.run([*watershed, 'sweep', scenario, *options], check=True)

# SALib needs one result per row of the design, in the same order.
answered = pd.read_csv('morris/measures.csv').groupby('design_row').answered_pct.mean()
effects = analyze(problem, design, answered.to_numpy(), num_levels=4, seed=1).to_df()
print(effects.sort_values('mu_star', ascending=False).round(1))
