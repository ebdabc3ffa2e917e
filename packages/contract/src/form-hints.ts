import type { JsonObject } from './base/json.ts';

/**
 * Hints from which the console generates the form of a write route. The OpenAPI document has them as `x-lockstep-form`.
 * A route without hints still gets a form. test/console/forms.test.ts checks the hints against the handlers.
 */
export type FormHints = {
  /** Singular noun for the resource, in lower case. */
  readonly noun?: string;
  /** Fields to show first, in this order. */
  readonly common?: readonly string[];
  /**
   * The effect of a write on an existing resource. `merge` keeps omitted fields.
   * `replace`, the default, may reset them.
   * `none` means that the resource cannot be edited.
   */
  readonly update?: 'merge' | 'replace' | 'none';
  /** True if the response to a creation can hold a secret that no read returns. */
  readonly returnsOnlyCopy?: boolean;
  /** An effect of a creation that cannot be undone. The console asks first. `{FIELD}` stands for a field's value. */
  readonly creationEffect?: string;
  /**
   * Path of a list, relative to the mount, whose entries a deletion of the resource also deletes. `{name}` stands for
   * the name of the resource.
   */
  readonly deletedList?: string;
  /** True if another route manages the same resources. */
  readonly hidden?: boolean;
  /** Schemas that extend those of the request body. */
  readonly properties?: { readonly [field: string]: JsonObject };
  /**
   * For each write-only field, a readable field that is empty exactly if it is. The default is `<field>_set`.
   * A form clears the two together.
   */
  readonly indicators?: { readonly [field: string]: string };
  readonly actions?: readonly FormAction[];
};

/** A request that the page of a resource offers. */
type FormAction = {
  readonly title: string;
  /** Relative to the mount. `{name}` stands for the name of the resource. */
  readonly path: string;
} & (
  | { readonly method: 'GET'; readonly effect?: string }
  | {
      readonly method: 'POST';
      /** What the request does, also in other systems. The console's question shows it. */
      readonly effect: string;
      /** Shown after a request whose work continues in the background. */
      readonly outcome?: string;
    }
);

/**
 * Returns the `properties` of fields that have an effect only while the field `selector` has one of `values`.
 * While a form shows such a field, each save sends it, so the handler may reset it when the selection changes.
 */
export function showOnlyIf(
  selector: string,
  values: readonly string[],
  fields: readonly string[],
): { readonly [field: string]: JsonObject } {
  return Object.fromEntries(fields.map((name) => [name, { 'x-lockstep-only-if': { field: selector, values } }]));
}

/** Offers the keys of a list request as a field's values. A path without a leading slash is relative to the mount. */
export function offerChoicesFrom(path: string): JsonObject {
  return { 'x-lockstep-choices': path };
}

/** Names the response field that holds the value of a request field. */
export function readBackFrom(name: string): JsonObject {
  return { 'x-lockstep-response-name': name };
}
