import { type Command, Option } from 'commander';
import { getCommandPath } from './command.ts';
import { getCommandProperties } from './command-properties.ts';
import { createLocalError } from './failure.ts';
import { collectRepeatedOption } from './option-values.ts';
import type { GlobalOptions } from '../connection/settings.ts';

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
    .option(
      '--header <name=value>',
      'a header for a proxy; repeatable (LOCKSTEP_HEADERS, VAULT_HEADERS)',
      collectRepeatedOption,
    )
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

/** Returns the global options that a command accepts. */
export function listGlobalOptions(cmd: Command): readonly Option[] {
  const options = cmd.parent === null ? [] : findProgram(cmd).options;
  const { usesContext, fixedFormat, isSingleRequest } = getCommandProperties(cmd);
  return options.filter(({ long }) => {
    if (long === '--context') return usesContext;
    if (long === '--format') return fixedFormat === undefined;
    if (long === '--output-curl-string' || long === '--output-policy') return isSingleRequest;
    return true;
  });
}

/** Throws if a global option was given to a command that cannot honor it. */
export function requireSupportedOptions(cmd: Command): void {
  const program = findProgram(cmd);
  const { format }: GlobalOptions = program.opts();
  const { fixedFormat } = getCommandProperties(cmd);
  const supported = listGlobalOptions(cmd);
  for (const option of program.options) {
    if (supported.includes(option) || program.getOptionValue(option.attributeName()) === undefined) continue;
    if (option.long === '--format' && (format === 'table' || format === fixedFormat)) continue;
    const given = option.long === '--format' ? `--format=${format}` : option.long;
    throw createLocalError(`${getCommandPath(cmd)} does not support ${given}`, 'Nothing was done.');
  }
}

function findProgram(cmd: Command): Command {
  return cmd.parent === null ? cmd : findProgram(cmd.parent);
}
