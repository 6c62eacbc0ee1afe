import { element } from './elements.ts';

/** The page's only tooltip, which all dashboards and charts share. */
const tip = element('div', 'tip');
tip.role = 'tooltip';

export function showTip(lines: readonly string[], event: { clientX: number; clientY: number }): void {
  tip.replaceChildren(...lines.map((line, i) => element(i === 0 ? 'strong' : 'span', '', line)));
  tip.hidden = false;
  if (!tip.isConnected) document.body.append(tip);
  const { width, height } = tip.getBoundingClientRect();
  const left =
    event.clientX + 14 + width > window.innerWidth ? event.clientX - width - 10 : event.clientX + 14;
  const top =
    event.clientY + 14 + height > window.innerHeight ? event.clientY - height - 8 : event.clientY + 14;
  tip.style.left = `${Math.max(4, left)}px`;
  tip.style.top = `${Math.max(4, top)}px`;
}

export function hideTip(): void {
  tip.hidden = true;
}
