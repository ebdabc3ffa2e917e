import type { JSX } from 'preact';
import { asString, type JsonObject } from '../api/fields.ts';
import { isEmptyValue } from '../forms/draft.ts';
import { formatLabel } from '../forms/schema.ts';
import { CopyButton, MaskedValue } from './masked-value.tsx';

interface ResponseFieldsProps {
  readonly data: JsonObject;
  /** Selects the fields to mask. By default all strings are masked, because any of them could be a secret. */
  readonly isMasked?: (name: string) => boolean;
}

/** Shows the non-empty fields of a response, each with a copy button. */
export function ResponseFields({ data, isMasked = () => true }: ResponseFieldsProps): JSX.Element {
  const entries = Object.entries(data).filter(([, value]) => !isEmptyValue(value));
  return (
    <dl class="fields">
      {entries.map(([name, value]) => (
        <div key={`${name} ${asString(value)}`}>
          <dt>{formatLabel(name)}</dt>
          <dd>
            {isMasked(name) && typeof value !== 'number' && typeof value !== 'boolean' ? (
              <MaskedValue text={asString(value)} name={name} />
            ) : (
              <span class="hidden">
                <code class="value">{asString(value)}</code>
                <CopyButton text={asString(value)} name={name} />
              </span>
            )}
          </dd>
        </div>
      ))}
    </dl>
  );
}

export function Warnings({ warnings }: { readonly warnings: readonly string[] }): JSX.Element {
  return (
    <>
      {warnings.map((warning) => (
        <p key={warning} class="waiting" role="status">
          {warning}
        </p>
      ))}
    </>
  );
}
