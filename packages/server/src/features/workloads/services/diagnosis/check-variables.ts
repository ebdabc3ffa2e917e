// Checks the variables that a service gets from KV secrets and databases.
// Several secrets can supply one, so `check-needs.ts` cannot.
import { shell } from '@lockstep/contract/command-line';
import type { JsonObject } from '@lockstep/contract/json';
import type { ServiceCheckStep } from '@lockstep/reports/service-reports';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { Mapping } from '@lockstep/service/delivery/file-spec';
import { describeReserved } from '@lockstep/service/delivery/reserved-variables';
import { listPaths, listSuppliers, toVariableName } from '@lockstep/service/delivery/variables';
import { parseDefinition } from '@lockstep/service/parse-definition';
import { createReservedFieldFinder } from '@lockstep/service/reserved-fields';
import { ServiceError } from '@lockstep/service/service-error';
import { listCredentialFields, readSecretData } from './check-needs.ts';
import { openMount, type ServiceContext } from './context.ts';
import { fail } from './step.ts';

/**
 * Returns a failed step for each secret that sets a reserved variable, and each variable in `require` that has no
 * value.
 */
export async function checkVariables(context: ServiceContext): Promise<readonly ServiceCheckStep[]> {
  const { definition, variables } = parseDefinition(context.service.name, context.service.definition);
  const steps = await checkReservedFields(context);
  const supplied = new Map<Mapping, ReadonlyMap<string, boolean>>();
  await mapYielding(
    variables.filter((one) => 'path' in one),
    (mapping) => {
      const data = findData(context, mapping.path);
      if (data === undefined) return;
      const fields = mapping.kind === 'field' ? [mapping.field] : Object.keys(data).filter((one) => data[one] !== null);
      const toName = (field: string): string =>
        mapping.kind === 'field' ? mapping.name : toVariableName(field, mapping.name);
      supplied.set(mapping, new Map(fields.map((field) => [toName(field), data[field] !== ''])));
    },
  );
  for (const name of definition.require ?? []) {
    const suppliers = listSuppliers(variables, name);
    // The last supplier that has the variable sets it. One that was not read may have it.
    const last = suppliers.findLast((one) => supplied.get(one)?.has(name) ?? true);
    if (last !== undefined && supplied.get(last)?.get(name) !== false) continue;
    const subject = listPaths(last === undefined ? suppliers : [last]).at(-1) ?? name;
    const finding = fail(
      `the required variable ${name} is missing or empty`,
      `set its field in ${subject}, or correct the definition`,
    );
    steps.push({ kind: 'secret', subject, ...finding, failed_fields: last?.kind === 'field' ? [last.field] : [] });
  }
  return steps;
}

async function checkReservedFields(context: ServiceContext): Promise<ServiceCheckStep[]> {
  const steps = await mapYielding(context.requirements, (requirement): readonly ServiceCheckStep[] => {
    const { path, prefixes } = requirement;
    const reserved = createReservedFieldFinder(findData(context, path) ?? {})(requirement, context.service.definition);
    if (reserved.length === 0) return [];
    const allowable = reserved.find(({ reservation }) => reservation === 'runtime');
    const consent = prefixes.includes('') && allowable && `${allowable.variable}: ${path}#${allowable.field}`;
    const finding = fail(
      `the secret would set ${describeReserved([...new Set(reserved.map(({ variable }) => variable))])}`,
      `remove the field with ${shell`lockstep kv edit ${path}`}${consent ? `, or add it to the service's env, as in ${consent}` : ''}`,
    );
    const reservedFields = new Set(reserved.map(({ field }) => field));
    const selected = requirement.fields.filter((field) => reservedFields.has(field));
    return [{ kind: 'secret', subject: path, ...finding, failed_fields: selected }];
  });
  return steps.flat();
}

/** A credential is not issued, so each of its fields has the value `true`. */
function findData(context: ServiceContext, path: string): JsonObject | undefined {
  const need = context.needs
    .flatMap((one) => (one instanceof ServiceError ? [] : one))
    .find((one) => one.path === path);
  const call = need && openMount(context, need.mount);
  if (need === undefined || call === undefined) return undefined;
  if (!need.kind.startsWith('kv-')) {
    const fields = listCredentialFields(call, need);
    return fields && Object.fromEntries(fields.map((field) => [field, true]));
  }
  const data = readSecretData(call, path.slice(call.mount.path.length));
  return typeof data === 'string' ? undefined : data;
}
