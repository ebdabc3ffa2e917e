import { shell } from '@lockstep/contract/command-line';
import type { Command } from 'commander';
import { approveChange, type ImpactOptions } from '../../access/reports/approve-change.ts';
import type { SessionFactory } from '../../program/command.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { printResponse } from '../../program/output.ts';
import { createKvSubcommand, type KvMountOption, requireKvV2, resolveKvLocation } from './kv-path.ts';

/** Builds the `lockstep kv move` or `lockstep kv copy` command. */
export function buildKvCopyCommand(connect: SessionFactory, verb: 'move' | 'copy'): Command {
  return createKvSubcommand(verb, `${verb} a secret or folder, with its history`, [
    shell`lockstep kv ${verb} secret/app/db secret/shop/db`,
    shell`lockstep kv ${verb} -r --mount=secret app shop`,
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<target>', 'the new path, in the same mount; it must not exist')
    .option('-r, --recursive', 'treat both paths as folders')
    .action(
      async (
        path: string,
        target: string,
        options: KvMountOption & ImpactOptions & { readonly recursive?: boolean },
        self: Command,
      ) => {
        const session = connect(self);
        const source = await resolveKvLocation(session, path, options);
        requireKvV2(source);
        const prefix = options.mount === undefined ? `${source.mount}/` : '';
        if (!target.startsWith(prefix))
          throw createLocalError(`the target must be in the same mount, and start with ${prefix}`);
        const fields = { to: target.slice(prefix.length), recursive: options.recursive === true };
        const change = { operation: 'write', path: source.path(verb), fields } as const;
        if (verb === 'move' && !(await approveChange(session, change, options))) return;
        const response = await session.api.call('write', change.path, fields).catch((error: unknown) => {
          throw explainDenial(error);
        });
        const done = `Success! ${verb === 'move' ? 'Moved' : 'Copied'} ${path} to: ${target}`;
        printResponse(session.terminal, session.format === 'json' ? response : { ...response, data: undefined }, {
          format: session.format,
          done,
        });
      },
    );
}

/** The request's own path needs no rule, so the usual hint would point to the wrong one. */
function explainDenial(error: unknown): unknown {
  if (!(error instanceof CliError) || error.subcode !== 'policy') return error;
  const hint =
    'A copy needs read on data/SOURCE and create on data/TARGET, and a move also delete on metadata/SOURCE.\nFor folders and deleted versions, see docs/engines/kv.md.';
  return new CliError(error.exitCode, error.message, hint);
}
