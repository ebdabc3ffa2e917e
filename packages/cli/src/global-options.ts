import { type Command, Option } from 'commander';
import { getCommandPath } from './command.ts';
import { createLocalError } from './failure.ts';
import type { GlobalOptions } from './settings.ts';

/** Adds the options that may appear before or after a command's name. */
export function addGlobalOptions(program: Command): Command {
  return program
    .option('--context <name>', 'the saved cluster settings to use (LOCKSTEP_CONTEXT); see lockstep context')
    .option('--address <url>', "the node's address, or a comma-separated list (LOCKSTEP_ADDR, VAULT_ADDR)")
    .option(
      '--ca-cert <file>',
      'the CA file or folder that verifies the node (LOCKSTEP_CACERT, VAULT_CACERT, VAULT_CAPATH)',
    )
    .option('--client-cert <file>', 'the TLS client certificate (LOCKSTEP_CLIENT_CERT, VAULT_CLIENT_CERT)')
    .option('--client-key <file>', 'its private key (LOCKSTEP_CLIENT_KEY, VAULT_CLIENT_KEY)')
    .option('--namespace <path>', 'the namespace (LOCKSTEP_NAMESPACE, BAO_NAMESPACE, VAULT_NAMESPACE)')
    .option('--ns <path>', 'short for --namespace')
    .option('--tls-skip-verify', "don't check the node's certificate (LOCKSTEP_SKIP_VERIFY, VAULT_SKIP_VERIFY)")
    .option('--wrap-ttl <duration>', 'wrap the response in a single-use token with this TTL (see unwrap)')
    .option('--format <table|json|yaml>', 'the output format (LOCKSTEP_FORMAT, VAULT_FORMAT); kv get also has env')
    .addOption(
      new Option('--output-curl-string', 'print the request as a curl command, and do not send it').conflicts(
        'outputPolicy',
      ),
    )
    .addOption(new Option('--denial-id', 'show the ID of a denial, for lockstep policy explain').hideHelp())
    .option('--output-policy', 'print the policy that the request needs, and do not send it');
}

const matchCommands = (...patterns: readonly string[]): RegExp => new RegExp(`^(${patterns.join('|')})$`);

/**
 * The commands that consist of one request, and have no local effect before it. Only they can be previewed: for any
 * other, the output would describe a part of the work, or the work would be done.
 */
const singleRequestCommands = matchCommands(
  'read|write|patch|list|scan|delete|unwrap|path-help|status|database try',
  '(kv|token|lease|auth|secrets|pki|spiffe|upgrade) (?!rollback).+',
  'policy (write|read|list|delete|explain)',
  'plugin (register|deregister|list|info|reload)',
  'audit (enable|disable|list|heads)',
  'namespace (create|list|scan|lookup|patch|lock|unlock)',
  '(operator )?(unseal|seal|seal .+|rotate|rotate config|key-status|step-down)',
  'cluster (members|invites?|revoke-invite|join|adopt-ca|promote|demote|remove|transfer|leave|autopilot state)',
  'region (status|unset-primary)',
  'operator raft (list-peers|autopilot .+)',
);

/** The commands that connect to no node, or to the nodes in their own configuration. */
const commandsWithoutContext = matchCommands(
  'up|dev|server|break-glass|csi-driver|completion|version|policy (test|fmt)|cluster (bootstrap|recover)|region promote',
  '(agent|config|context|time)( .+)?|plugin( new| check)?',
  '(operator raft )?snapshot (list|inspect|test)',
);

/** The commands whose output has one form, by that form. They ignore the format variables. */
const commandsByFixedFormat = {
  table: matchCommands(
    'up|dev|server|run|csi-driver|completion|version|logout|print token|policy fmt|plugin new',
    'agent( enroll| add-service| validate| revoke)?|config (new|add-.+|remove-user)|context (set|use|delete)',
    '(operator raft )?snapshot (backup|test)|user password',
  ),
  json: matchCommands('(config )?schema|audit heads|contain export'),
  yaml: matchCommands('export'),
};

export function findFixedFormat(cmd: Command): string | undefined {
  return Object.entries(commandsByFixedFormat).find(([, commands]) => commands.test(getCommandPath(cmd)))?.[0];
}

/** Returns the global options that a command accepts. */
export function listGlobalOptions(cmd: Command): readonly Option[] {
  const options = cmd.parent === null ? [] : findProgram(cmd).options;
  const path = getCommandPath(cmd);
  return options.filter(({ long }) => {
    if (long === '--context') return !commandsWithoutContext.test(path);
    if (long === '--format') return findFixedFormat(cmd) === undefined;
    return long?.startsWith('--output-') !== true || singleRequestCommands.test(path);
  });
}

/** Throws if a global option was given to a command that cannot honor it. */
export function requireSupportedOptions(cmd: Command): void {
  const program = findProgram(cmd);
  const { format }: GlobalOptions = program.opts();
  const supported = listGlobalOptions(cmd);
  for (const option of program.options) {
    if (supported.includes(option) || program.getOptionValue(option.attributeName()) === undefined) continue;
    if (option.long === '--format' && (format === 'table' || format === findFixedFormat(cmd))) continue;
    const given = option.long === '--format' ? `--format=${format}` : option.long;
    throw createLocalError(`${getCommandPath(cmd)} does not support ${given}`, 'Nothing was done.');
  }
}

function findProgram(cmd: Command): Command {
  return cmd.parent === null ? cmd : findProgram(cmd.parent);
}
