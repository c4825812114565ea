// Live pages ask for what is new. Once the page has ended, this says so: what they show would pass for the present.
const showEnded = () => { document.getElementById("ended").hidden = false; };
document.addEventListener("htmx:sendError", showEnded);
document.addEventListener("htmx:responseError", (e) => { if (e.detail.xhr.status === 410) showEnded(); });
