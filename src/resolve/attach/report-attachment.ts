// oxlint-disable-next-line no-restricted-imports
export { reportAttachment } from "../report/report-attachment.ts";
