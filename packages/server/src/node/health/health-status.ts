import { booleanField, type FieldSpec, type FieldSpecs, integerField } from '@lockstep/contract/fields';

const defaultCodes = { active: 200, standby: 429, haunhealthy: 474, uninit: 501, sealed: 503, removed: 530 } as const;

/** A node's condition, named after the query parameter of Vault's `sys/health` that sets its status code. */
export type HealthCondition = keyof typeof defaultCodes;

/** The query parameters of `sys/health`. */
export type HealthQuery = { readonly [C in HealthCondition as `${C}code`]: number | undefined } & {
  readonly standbyok: boolean;
  readonly members: boolean;
};

const standbyOkField = booleanField({
  description: 'Report a standby with the status of the active node',
  default: false,
});

export const healthFields: FieldSpecs<HealthQuery> = {
  standbyok: takeFirstValue({ ...standbyOkField, parse: (name, raw) => raw === '' || standbyOkField.parse(name, raw) }),
  members: booleanField({ description: "Also list the members' HTTP and gRPC addresses", default: false }),
  activecode: statusCodeField('the active node'),
  standbycode: statusCodeField('a standby'),
  haunhealthycode: statusCodeField('a node that is out of contact with the leader, or less healthy than another'),
  uninitcode: statusCodeField('an uninitialized node'),
  sealedcode: statusCodeField('a sealed node'),
  removedcode: statusCodeField('a node that was removed from the cluster'),
};

/** Returns the HTTP status of `sys/health`. */
export function getHealthStatusCode(condition: HealthCondition, query: HealthQuery): number {
  if (condition === 'standby' && query.standbyok) return query.activecode ?? defaultCodes.active;
  // If `haunhealthycode` is not given, use `sealedcode`. Liveness probes, and Go clients older than Vault 1.19, set
  // `sealedcode` and expect any running node to report success.
  const fallback = condition === 'haunhealthy' ? query.sealedcode : undefined;
  return query[`${condition}code`] ?? fallback ?? defaultCodes[condition];
}

function statusCodeField(subject: string): FieldSpec<number | undefined> {
  return takeFirstValue(integerField({ description: `HTTP status for ${subject}`, min: 200, max: 599 }));
}

/** As in OpenBao, the first value of a repeated parameter counts, and an empty value is not a missing one. */
function takeFirstValue<T>(spec: FieldSpec<T>): FieldSpec<T> {
  return { ...spec, takesEmpty: true, parse: (name, raw) => spec.parse(name, [raw].flat()[0]) };
}
