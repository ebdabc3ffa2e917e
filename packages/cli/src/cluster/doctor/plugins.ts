import type { Json, JsonObject } from '@lockstep/client/client';
import { shell } from '@lockstep/contract/command-line';
import {
  createOkFinding,
  createProblemFinding,
  createWarningFinding,
  type HealthFinding,
} from '@lockstep/reports/health/finding';
import { isJsonObject } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { formatPrintable, formatValue } from '../../program/output.ts';
import { readAndDiagnose } from './read-and-diagnose.ts';

const path = 'sys/plugins/status';
/** One missing file can stop the mounts of every tenant. */
const reportedMountsMax = 10;

/** Reports the mounts whose plugin does not run, and the nodes that could not run a mounted plugin as the leader. */
export async function checkPlugins(api: ApiClient): Promise<readonly HealthFinding[]> {
  return await readAndDiagnose(api, { path, subject: 'the state of plugins' }, ({ data = {} }) =>
    diagnosePlugins(data),
  );
}

/** @param status - The response data of `sys/plugins/status`. */
function diagnosePlugins(status: JsonObject): readonly HealthFinding[] {
  const mounts = listObjects(status['mounts']);
  if (mounts.length === 0) return [];
  const down = mounts.filter(({ state }) => state !== 'running');
  const omitted = down.length - reportedMountsMax;
  const findings = [
    ...listObjects(status['nodes']).flatMap(({ name, missing }) =>
      listObjects(missing).map((plugin) => reportMissingFile(name, plugin)),
    ),
    ...listObjects(status['failed_nodes']).map(({ name, error }) =>
      createWarningFinding(
        `the plugin files of ${formatPrintable(name)} were not checked: ${formatPrintable(error)}`,
        'run lockstep doctor again when the node responds',
      ),
    ),
    ...down.slice(0, reportedMountsMax).map(reportMount),
    ...(omitted > 0
      ? [createProblemFinding(`${omitted} more plugin mounts do not run`, shell`lockstep read ${path}`)]
      : []),
  ];
  return findings.length > 0 ? findings : [createOkFinding('every mounted plugin runs, and every node has its file')];
}

function reportMissingFile(node: Json | undefined, { type, name, version, error }: JsonObject): HealthFinding {
  const plugin = [type, 'plugin', name, version].filter(Boolean).map(formatPrintable).join(' ');
  return createProblemFinding(
    `${formatPrintable(node)} cannot run the ${plugin}, so its mounts fail while that node leads: ${formatPrintable(error)}`,
    "register the plugin if lockstep plugin list lacks it, and copy its file into that node's plugin_directory",
  );
}

function reportMount({ path: mount, name, state, reason }: JsonObject): HealthFinding {
  const cause = reason ? `: ${formatPrintable(reason)}` : '';
  const message = `the plugin ${formatPrintable(name)} at ${formatPrintable(mount)} does not run (${formatPrintable(state)})${cause}`;
  return state === 'failed'
    ? createProblemFinding(
        message,
        `read the leader's log, then run ${shell`lockstep plugin reload --plugin=${formatValue(name)}`}`,
      )
    : createWarningFinding(message, shell`lockstep read ${path}`);
}

function listObjects(value: Json | undefined): readonly JsonObject[] {
  return [value].flat().filter(isJsonObject);
}
