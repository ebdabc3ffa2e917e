import { readAgentConfig, readAgentSettings } from '@lockstep/agent/config/agent-config';
import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import { collectRepeatedOption } from '../../program/option-values.ts';
import type { Terminal } from '../../program/terminal.ts';
import { withOptions } from './agent-options.ts';
import { buildEnvironment } from './agent-environment.ts';
import { runAgent } from './run-agent.ts';
import { buildEnrollCommand } from './enroll-command.ts';
import { buildStatusCommand } from './status.ts';

/** Builds the `lockstep agent` command. */
export function buildAgentCommand(terminal: Terminal, exitWith: (code: number) => void): Command {
  const validate = command('validate', 'check the configuration, without contacting the cluster', [])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .action(
      withOptions(async ({ config }) => {
        const { workloads, services } = readAgentConfig(config);
        terminal.print(`${config} is valid. Workloads: ${workloads.length}. Services: ${services.length}.\n`);
        for (const { name, note } of services) if (note !== undefined) terminal.print(`${name}: ${note}.\n`);
      }),
    );
  const revoke = command('revoke', "stop the agent, delete the workloads' files, and revoke every lease and token", [])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .action(
      withOptions(async (options) => {
        const settings = readAgentSettings(options.config);
        const { revokeAgent } = await import('@lockstep/agent/daemon/agent');
        await revokeAgent(settings, buildEnvironment(terminal, options, settings));
        terminal.print("Success! The agent's leases and tokens are revoked.\n");
      }),
    );
  return command('agent', "deliver secrets and certificates to this machine's workloads", [
    'lockstep agent --config agent.yaml',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .option('--config <file>', 'the configuration; SIGHUP reads it again', '/etc/lockstep/agent.yaml')
    .action(withOptions((options) => runAgent(terminal, options)))
    .addCommand(buildEnrollCommand(terminal))
    .addCommand(buildAddServiceCommand(terminal))
    .addCommand(buildStatusCommand(terminal, exitWith))
    .addCommand(validate)
    .addCommand(revoke);
}

function buildAddServiceCommand(terminal: Terminal): Command {
  return command('add-service', "write a service's systemd unit, create its user, and start it with its secrets", [
    'lockstep agent add-service shop-orders -- /opt/orders/bin/server --port 8000',
    "lockstep agent add-service shop-orders --health='curl -fs localhost:8000' -- python3 /opt/orders/app.py",
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .argument('<name>', 'the service; its unit and its Unix user get the same name')
    .argument('<command...>', 'the program and its arguments, after --')
    .option('--env <name=value>', 'set a variable that is not secret; repeatable', collectRepeatedOption)
    .option(
      '--health <command>',
      'a shell command that succeeds while the program works (default: systemctl is-active)',
    )
    .option('--metrics-address <host:port>', "serve the metrics and the status of the service's relays")
    .option('--dry-run', 'only print the unit')
    .action(
      withOptions(async (options, args) => (await import('./add-service.ts')).addService(terminal, options, args)),
    );
}
