import { classifyFieldChange, listChangedFields } from '@lockstep/service/field-changes';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { JsonObject } from '../api/fields.ts';
import { formatValue } from '../api/kv.ts';

interface FieldDiffProps {
  readonly title: string;
  readonly headings: readonly [before: string, after: string];
  readonly before: JsonObject;
  readonly after: JsonObject;
  /** True for values that are not secret. */
  readonly isPublic?: boolean;
  /** Renders a value, or returns undefined for the default format. */
  readonly renderValue?: (key: string, value: unknown) => JSX.Element | undefined;
}

/** Shows the fields in which two objects differ. Secret values are masked until the user reveals them. */
export function FieldDiff(props: FieldDiffProps): JSX.Element {
  const { title, headings, before, after, isPublic = false, renderValue } = props;
  const [isShown, setShown] = useState(isPublic);
  const keys = listChangedFields(before, after);
  if (keys.length === 0) return <p class="muted">{title}: none</p>;
  const renderCell = (fields: JsonObject, key: string): JSX.Element | string => {
    if (!Object.hasOwn(fields, key)) return '–';
    return (
      <>
        {isShown ? (
          <code class="value">{renderValue?.(key, fields[key]) ?? formatValue(fields[key])}</code>
        ) : (
          <span class="dots">•••••</span>
        )}
        {fields[key] === '' ? <em>empty</em> : null}
        {typeof fields[key] === 'string' ? null : <em>JSON</em>}
      </>
    );
  };
  return (
    <div class="wide-table">
      <table class="compared">
        <caption>
          <span>{title}</span>
          <button type="button" class="quiet" aria-pressed={isShown} onClick={() => setShown(!isShown)}>
            {isShown ? 'Hide values' : 'Show values'}
          </button>
        </caption>
        <thead>
          <tr>
            {['Field', ...headings, 'Change'].map((heading) => (
              <th>{heading}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {keys.map((key) => (
            <tr key={key} class={classifyFieldChange(before, after, key)}>
              <th scope="row" class="mono">
                {key}
              </th>
              <td>{renderCell(before, key)}</td>
              <td>{renderCell(after, key)}</td>
              <td>{classifyFieldChange(before, after, key)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
