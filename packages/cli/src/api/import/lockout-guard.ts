import type { MigrationContext } from '@lockstep/importer/migration';
import { ResponseError } from '@lockstep/importer/migration-client';
import { ImportError } from '@lockstep/importer/import-error';
import type { ApiClient } from '../../connection/api.ts';
import { findCallerLockoutInPlan } from '../../config/cluster-file/lockout/find-lockout.ts';
import { CliError, localErrorExitCode } from '../../program/failure.ts';

type Guard = NonNullable<MigrationContext['guardWrite']>;

/** The objects whose creation can take access away: a policy through its `deny` rules, and an MFA enforcement. */
const restrictingPath = /^(?:sys\/policies\/acl|identity\/mfa\/login-enforcement)\//;

/** Returns a guard that refuses a write if the lockout check of `lockstep apply` would. */
export function createLockoutGuard(api: ApiClient): Guard {
  const checkAndWrite: Guard = async (step, write) => {
    const lockout = await findCallerLockoutInPlan(api, [step]).catch(rethrowAsImportError);
    if (lockout !== undefined)
      throw new ResponseError(0, `${lockout}; import it as another administrator, or pass --force`);
    await write();
  };
  let turn: Promise<unknown> = Promise.resolve();
  return async (step, write) => {
    if (step.kind === 'create') return await (restrictingPath.test(step.path) ? checkAndWrite(step, write) : write());
    // Run one change at a time. Of two that are each harmless, the second can remove the caller's last access.
    const written = turn.then(() => checkAndWrite(step, write));
    turn = written.catch(() => undefined);
    await written;
  };
}

/** The importer continues with the next mount only after an error of its own. */
function rethrowAsImportError(error: unknown): never {
  if (!(error instanceof CliError)) throw error;
  throw new ImportError(error.exitCode === localErrorExitCode ? 'local' : 'remote', error.message, error.hint);
}
