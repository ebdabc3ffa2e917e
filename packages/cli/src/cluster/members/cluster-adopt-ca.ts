import { setTimeout as sleep } from 'node:timers/promises';
import { getObjectArrayField } from '@lockstep/contract/json';
import type { Command } from 'commander';
import { type ApiClient, createApiClient } from '../../connection/api.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { CliError, remoteErrorExitCode } from '../../program/failure.ts';
import { formatValue, printResponse } from '../../program/output.ts';
import { readCertificateFile } from '../../connection/tls-settings.ts';

/** A running node presents its new certificate within four seconds. */
const verificationTimeoutMs = 20_000;
const verificationIntervalMs = 500;

/** Builds `lockstep cluster adopt-ca`, which succeeds once the CA verifies every member. */
export function buildAdoptCaCommand(connect: SessionFactory): Command {
  return command('adopt-ca', 'after a restore into a new cluster, use the CA that hosts and clients already trust', [
    'lockstep cluster adopt-ca ca.pem',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<file>', "the old cluster's CA certificate; the restored snapshot has its key")
    .action(async (file: string, _options: object, self: Command) => {
      const { api, settings, format, terminal } = connect(self);
      const certificate = readCertificateFile(file, "Give the old cluster's CA certificate.");
      const { data = {} } = await api.forLookup().call('read', 'sys/cluster/members');
      const response = await api.call('write', 'sys/cluster/adopt-ca', { certificate });
      const verifier = createApiClient({ ...settings, caFile: file, skipVerify: false })
        .forLookup()
        .withToken(undefined)
        .withTimeout(Math.min(settings.timeoutMs, verificationTimeoutMs));
      const deadlineMs = performance.now() + Math.min(settings.timeoutMs, verificationTimeoutMs);
      const results = await Promise.all(
        getObjectArrayField(data, 'members').map(async ({ name, api_address: address }) => {
          const problem = await waitUntilVerified(verifier.atMember(formatValue(address)), deadlineMs);
          return problem === undefined ? [] : [`${formatValue(name)}: ${problem}`];
        }),
      );
      const problems = results.flat();
      const hint = `Use ${file} as LOCKSTEP_CACERT from now on.`;
      if (problems.length > 0)
        throw new CliError(
          remoteErrorExitCode,
          `the cluster has adopted the CA, but these nodes could not be verified with it: ${problems.join('; ')}`,
          `${hint} A stopped or sealed node changes its certificate when it returns. A listener with tls_cert_file keeps its own.`,
        );
      const done = `Success! Every node presents a certificate from this CA. ${hint}\nTo see which hosts have reconnected, run: lockstep host list`;
      printResponse(terminal, response, { format, done });
    });
}

/** Returns the last error if no request has succeeded by the deadline. */
async function waitUntilVerified(node: ApiClient, deadlineMs: number): Promise<string | undefined> {
  if (!node.address.startsWith('https:')) return 'it does not use TLS';
  for (; ; await sleep(verificationIntervalMs))
    try {
      await node.call('read', 'sys/seal-status');
      return undefined;
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      if (performance.now() >= deadlineMs) return error.message;
    }
}
