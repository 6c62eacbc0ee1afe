/**
 * The command line. Each folder holds one group of `--help`, and declares its commands in `commands.ts`. An action imports its
 * implementation only when it runs, which keeps start-up fast. `terminal/` holds the code that the groups share.
 */
import type { Command } from 'commander';
import { VERSION } from '../core/node/version.ts';
import { addAnalysisCommands } from './analysis/commands.ts';
import { addBillingCommands } from './billing/commands.ts';
import { addClusterCommands } from './cluster/commands.ts';
import { requireServiceAccess } from './node/service-access.ts';
import { useSavedGateways } from './connection/saved-gateway.ts';
import { addExperimentCommands } from './experiments/commands.ts';
import { addFederationCommands } from './federation/commands.ts';
import { addGovernanceCommands } from './governance/commands.ts';
import { addNodeCommands } from './node/commands.ts';
import { addSimulationCommands } from './simulation/commands.ts';
import { CliCommand } from './terminal/command.ts';
import { addOutsideDataOption } from './terminal/outside-data.ts';
import { acceptScenarioNames } from './terminal/scenario-names.ts';
import { runFollowUps } from './terminal/follow-ups.ts';
import { wrapLongLines } from './terminal/lines.ts';
import { addTestingCommands } from './testing/commands.ts';
import { addTrustCommands } from './trust/commands.ts';
import { addExtensionOption } from './terminal/extensions.ts';

export function createProgram(): CliCommand {
  const root = new CliCommand('watershed')
    .usage('<command> [options]')
    .description('Simulate a federation of clusters, or run one live.')
    .version(VERSION, '-V, --version', 'print the version')
    .helpOption('-h, --help', 'show this help')
    // Some commands have their own --version, so options after a command's name belong to that command.
    .enablePositionalOptions()
    .configureOutput({ outputError: (text, write) => write(wrapLongLines(text).join('\n')) })
    .showHelpAfterError('Run "watershed --help" for the list of commands.')
    .exitOverride()
    .examples('run scenarios/quickstart.yaml', 'fuzz scenarios/small-world.yaml --seeds 1..100');
  addSimulationCommands(root.commandsGroup('Simulation:'));
  addAnalysisCommands(root.commandsGroup('Analysis:'));
  addExperimentCommands(root.commandsGroup('Experiments:'));
  addTestingCommands(root.commandsGroup('Testing:'));
  addFederationCommands(root.commandsGroup('Live federation:'));
  addNodeCommands(root.commandsGroup('Separate hosts:'));
  addClusterCommands(root);
  addTrustCommands(root);
  addGovernanceCommands(root.commandsGroup('Governance:'));
  addBillingCommands(root.commandsGroup('Billing:'));
  acceptScenarioNames(root);
  requireServiceAccess(root);
  useSavedGateways(root);
  runFollowUps(root);
  addExtensionOption(root);
  addOutsideDataOption(root);
  return root.commandsGroup('Help:').helpCommand('help [command]', "Show a command's options and examples");
}

export const program: Command = createProgram();
