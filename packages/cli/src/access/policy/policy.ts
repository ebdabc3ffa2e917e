import { policyBytesMax } from '@lockstep/policy/limits';
import type { Command } from 'commander';
import { getStringArrayField } from '@lockstep/contract/json';
import type { JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import { addImpactOptions, approveChange, type ImpactOptions } from '../reports/approve-change.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { requireSizeWithin } from '../../program/limits.ts';
import { formatJson, printResponse, printKeys, formatValue, formatTable, type TableRow } from '../../program/output.ts';
import { buildHistoryCommand } from '../../workloads/history/object-history.ts';
import { explainLoginFailures } from '../login/auth-explain.ts';
import { readFileOrStdin } from '../../program/text-input.ts';
import { formatCell, formatFittedTable } from '../../program/terminal-width.ts';

const requestIdPattern = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** Builds the `lockstep policy` command, which manages ACL policies. */
export function buildPolicyCommand(connect: SessionFactory, test: Command): Command {
  const read = command('read', 'print a policy', ['lockstep policy read web'])
    .setProperties({ isSingleRequest: true })
    .argument('<name>')
    .action(async (name: string, _options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('read', `sys/policies/acl/${name}`);
      const policy = response.data?.['policy'];
      // Vault's CLI prints `policy` at the top level.
      if (format === 'json' || typeof policy !== 'string') terminal.print(formatJson({ ...response.body, policy }));
      else terminal.print(policy.endsWith('\n') ? policy : `${policy}\n`);
    });
  const list = command('list', 'list policies', [])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('list', 'sys/policies/acl');
      if (format === 'json' || response.data === undefined) printKeys(terminal, response, format);
      else for (const name of getStringArrayField(response.data, 'keys')) terminal.print(`${formatCell(name)}\n`);
    });
  const explain = command(
    'explain',
    'explain why a request was denied, and suggest the narrowest rule that would allow it',
    ['lockstep policy explain AQAAAAEo…'],
  )
    .setProperties({ isSingleRequest: true })
    .argument('<id>', 'the id from the permission error or its audit line, or the request id of a failed login')
    .action(async (id: string, _options: object, self: Command) => {
      if (requestIdPattern.test(id)) return await explainLoginFailures(connect(self), { request: id });
      const { api, format, terminal } = connect(self);
      const response = await api.call('write', 'sys/policies/explain', { id });
      terminal.print(format === 'json' ? formatJson(response.data) : formatExplanation(response.data ?? {}));
    });
  return command('policy', 'manage access policies', [
    'lockstep policy write web web.hcl',
    'lockstep policy test web.test.hcl',
    'lockstep token create --orphan --policy=web',
  ])
    .addCommand(addImpactOptions(write(connect)))
    .addCommand(read)
    .addCommand(list)
    .addCommand(buildHistoryCommand(connect, 'policy', (name) => `sys/policies/acl/${name}`))
    .addCommand(addImpactOptions(remove(connect)))
    .addCommand(explain)
    .addCommand(test);
}

function write(connect: SessionFactory): Command {
  return command('write', 'create or replace a policy', [
    'lockstep policy write web web.hcl',
    'lockstep policy write --dry-run web web.hcl',
    'cat web.hcl | lockstep policy write web -',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<name>')
    .argument('<file>', 'HCL or JSON; - reads stdin')
    .action(async (name: string, file: string, options: ImpactOptions, self: Command) => {
      const session = connect(self);
      const { api, format, terminal } = session;
      const path = `sys/policies/acl/${name}`;
      const fields = { policy: await readFileOrStdin(file, terminal.readStdin) };
      requireSizeWithin(fields.policy, policyBytesMax, file === '-' ? 'stdin' : file);
      if (!(await approveChange(session, { operation: 'write', path, fields }, options))) return;
      const response = await api.call('write', path, fields);
      printResponse(terminal, response, { format, done: `Success! Uploaded policy: ${name}` });
    });
}

function remove(connect: SessionFactory): Command {
  return command('delete', 'delete a policy', ['lockstep policy delete web'])
    .setProperties({ isSingleRequest: true })
    .argument('<name>')
    .action(async (name: string, options: ImpactOptions, self: Command) => {
      const session = connect(self);
      const { api, format, terminal } = session;
      const path = `sys/policies/acl/${name}`;
      if (!(await approveChange(session, { operation: 'delete', path }, options))) return;
      printResponse(terminal, await api.call('delete', path), { format, done: `Success! Deleted policy: ${name}` });
    });
}

/** Formats a denial: the reason, the token and matching rules, and a suggested rule. */
function formatExplanation(data: JsonObject): string {
  const rules = Array.isArray(data['matched_rules']) ? data['matched_rules'].filter(isJsonObject) : [];
  const rows = rules.map((rule) => [
    rule['decides'] === true ? '*' : '',
    formatValue(rule['policy']),
    formatValue(rule['path']),
    formatValue(rule['capabilities']),
  ]);
  const suggestion = formatValue(data['suggested_rule']);
  const needed = `${formatValue(data['needed_capabilities'])} on ${formatValue(data['path'])}`;
  return [
    data['allowed_now'] === true ? `It would be allowed now: ${needed}\n` : `Refused: ${formatValue(data['reason'])}\n`,
    '\n',
    formatTable([
      ['needed', needed],
      ...['namespace', 'token_namespace'].flatMap((name): readonly TableRow[] =>
        data[name] ? [[name, data[name]]] : [],
      ),
      ['policies', data['policies']],
      ['display_name', data['display_name']],
      ['accessor', data['accessor']],
      ['token_is_alive', data['token_is_alive']],
      ['refused_at', data['refused_at']],
    ]),
    rows.length === 0
      ? ''
      : `\nRules for this path (* decides)\n${formatFittedTable(['', 'Policy', 'Path', 'Capabilities'], rows)}`,
    suggestion === '' ? '' : `\nThis rule would allow it:\n\n${suggestion}\n`,
  ].join('');
}
